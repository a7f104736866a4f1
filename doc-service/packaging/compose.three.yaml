# Three machines as containers on one host, for trying out failover. See docs/hosting/install.md for the commands.
name: rustidocs-three

x-machine: &machine
  image: localhost/rustidocs
  restart: unless-stopped
  # A machine hands off its work before stopping.
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-settings: &settings
  # The first host creates the cluster, and the others join it. Keep the key: all secrets derive from it.
  RUSTIDOCS_JOIN: ${RUSTIDOCS_KEY:?make one with openssl rand -hex 32}@one,two,three
  RUSTIDOCS_OBJECTS: /srv/rustidocs
  RUSTIDOCS_BACKUPS: /var/backups/rustidocs

services:
  one:
    <<: *machine
    environment: { <<: *settings, RUSTIDOCS_MACHINE: one }
    ports: ["8081:8080"]
    volumes: ["one:/var/lib/rustidocs", "objects:/srv/rustidocs", "backups:/var/backups/rustidocs"]
  two:
    <<: *machine
    environment: { <<: *settings, RUSTIDOCS_MACHINE: two }
    ports: ["8082:8080"]
    volumes: ["two:/var/lib/rustidocs", "objects:/srv/rustidocs", "backups:/var/backups/rustidocs"]
  three:
    <<: *machine
    environment: { <<: *settings, RUSTIDOCS_MACHINE: three }
    ports: ["8083:8080"]
    volumes: ["three:/var/lib/rustidocs", "objects:/srv/rustidocs", "backups:/var/backups/rustidocs"]

volumes:
  one:
  two:
  three:
  objects:
  backups:
