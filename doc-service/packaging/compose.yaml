# One service and its node. See docs/hosting/install.md for the commands.
name: rustidocs

services:
  rustidocs:
    image: localhost/rustidocs
    ports: ["8080:8080"]
    volumes: ["data:/var/lib/rustidocs"]
    restart: unless-stopped
    # The service saves open documents before exiting.
    stop_grace_period: 45s
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]

volumes:
  data:
