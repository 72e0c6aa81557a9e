# One member of a consortium in a container (docs/guides/containers.md).
name: althing

services:
  member:
    image: ${ALTHING_IMAGE:-localhost/althing/machine:0.1.0}
    command: [up, --foreground]
    restart: unless-stopped
    # The nodes get 30 seconds to send their last backup and close their ledgers.
    stop_grace_period: 1m
    working_dir: /files
    volumes:
      # Keys and ledgers. `docker compose down --volumes` deletes them.
      - data:/data
      # Your manifests, and the files that you exchange with partners.
      - ./work:/files
    ports:
      # Peers: one port for each node.
      - "30300-30301:30300-30301"
      # JSON-RPC with TLS, for a Node with spec.rpc.listen.
      - "8443:8443"
      # The web console, while `althing web` runs.
      - "127.0.0.1:8080:8080"
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges]

volumes:
  data:
