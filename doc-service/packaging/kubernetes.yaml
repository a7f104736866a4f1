# A three-machine RustiDocs cluster. See docs/hosting/install.md for the contents of the `rustidocs` secret.

# The user-facing address. Point your ingress at it.
apiVersion: v1
kind: Service
metadata:
  name: rustidocs
spec:
  selector:
    app.kubernetes.io/name: rustidocs
  ports:
    - { name: http, port: 80, targetPort: http }
---
# Host names for peer discovery.
apiVersion: v1
kind: Service
metadata:
  name: rustidocs-machines
spec:
  clusterIP: None
  # A pod only becomes ready after discovering its peers, so its address must be published earlier.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rustidocs
  ports:
    - { name: node-0, port: 7000 }
    - { name: node-1, port: 7001 }
    - { name: node-2, port: 7002 }
    - { name: bus-0, port: 17000 }
    - { name: bus-1, port: 17001 }
    - { name: bus-2, port: 17002 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rustidocs
spec:
  # Saving needs two of a document's three copies.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: rustidocs
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rustidocs
spec:
  # Before you lower this, run `rustidocs-server leave` in the last pod. Afterwards, delete its volume.
  replicas: 3
  serviceName: rustidocs-machines
  # On the first start and after a full shutdown, no pod can become ready until its peers are running.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A pod is ready once its replicas have caught up. This gives it time to take back its primary as well.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: rustidocs
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rustidocs
    spec:
      # The pre-stop delay, plus 30 s for the handoff.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      # The environment variables that Kubernetes injects for service links would clash with the RUSTIDOCS_
      # prefix of our settings.
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: rustidocs
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: rustidocs
          image: registry.example/rustidocs:0.1.0
          envFrom:
            - secretRef:
                name: rustidocs
          env:
            - name: POD
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: RUSTIDOCS_MACHINE
              value: $(POD).rustidocs-machines
            # The first host creates the cluster. This value does not need to change when you add a fourth
            # pod.
            - name: RUSTIDOCS_JOIN
              value: $(RUSTIDOCS_KEY)@rustidocs-0.rustidocs-machines,rustidocs-1.rustidocs-machines,rustidocs-2.rustidocs-machines
            # The volume's top directory is owned by root, so only a subdirectory can be private.
            - name: RUSTIDOCS_DATA
              value: /var/lib/rustidocs/data
            # The bucket for daily backups. A pod's volume needs room for one archive during the upload.
            - name: RUSTIDOCS_BACKUPS
              valueFrom:
                secretKeyRef: { name: rustidocs, key: RUSTIDOCS_BACKUPS }
            - name: RUSTIDOCS_MEMORY
              value: 1G
          ports:
            - { name: http, containerPort: 8080 }
          # /healthz reports whether this pod can save any edits. Restarting a pod would not fix a
          # failure, so it is only used for the readiness probe.
          readinessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 10
          startupProbe:
            tcpSocket: { port: http }
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            tcpSocket: { port: http }
            periodSeconds: 20
          lifecycle:
            preStop:
              # The ingress needs a moment to stop routing traffic here.
              exec:
                command: [sleep, "5"]
          resources:
            # The nodes hold their share of all documents in memory: docs/hosting/setup.md.
            requests: { cpu: 500m, memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: data, mountPath: /var/lib/rustidocs }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
