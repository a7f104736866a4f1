# One service and its node. See docs/hosting/install.md for the commands.
name: rustidocs

services:
  rustidocs:
    image: localhost/rustidocs
    ports: ["8080:8080"]
    environment: { RUSTIDOCS_BACKUPS: /var/backups/rustidocs }
    volumes: ["data:/var/lib/rustidocs", "backups:/var/backups/rustidocs"]
    restart: unless-stopped
    # The service saves open documents before exiting.
    stop_grace_period: 45s
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]

volumes:
  data:
  # Daily backups. Put this volume on another disk, or copy the archives to another machine.
  backups:
