# A cluster of any size. The first queen starts the group; workers join it, and leave it when they are stopped. After
# a power failure, all of them continue with their data.
#
#     HIVE_TOKEN=$(head -c 18 /dev/urandom | base64) WORKERS=4 podman-compose up --detach
#
# Traffic between the containers is not encrypted: keep them on one machine, or on a network that you trust.
services:
  first:
    image: hive
    command: queen
    restart: unless-stopped
    environment: {HIVE_TOKEN: "${HIVE_TOKEN:?choose a long secret}", HIVE_ADDRESS: "first:8080", HIVE_CONNECT: "first:8080"}
    volumes: ["first:/data"]
    # For curl, with 'Authorization: Bearer TOKEN'. `hive` only works inside the containers: see docs/install.md.
    ports: ["127.0.0.1:8080:8080"]
    stop_grace_period: 30s # it waits up to 15 s for the workers to leave
  worker:
    image: hive
    command: queen
    restart: unless-stopped
    environment: {HIVE_TOKEN: "${HIVE_TOKEN}", HIVE_JOIN: "first:8080"}
    depends_on: [first]
    deploy: {replicas: "${WORKERS:-2}"} # older versions of podman-compose ignore --scale
    stop_grace_period: 30s
volumes:
  first:
