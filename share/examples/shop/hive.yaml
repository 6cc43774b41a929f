# yaml-language-server: $schema=../../application.schema.json
# Both services listen on loopback. On several machines of a trusted network, set LISTEN=0.0.0.0 for web, and
# give redis `--protected-mode, "no"` instead of its --bind.
name: shop
services:
  redis:
    command: [redis-server, --port, $PORT_db, --bind, 127.0.0.1, --dir, $HIVE_DATA, --appendonly, "yes"]
    data: true
    publish: {db: 6379}
  web:
    command: [python3, web.py]
    files: [web.py]
    replicas: 3
    publish: {http: 8000}
    check: {http: /health}
    environment: {REDIS: "127.0.0.1:6379"}
    env_file: secrets.env
    depends_on: [redis]
jobs:
  backup:
    command: [sh, backup.sh]
    files: [backup.sh]
    environment: {REDIS: "127.0.0.1:6379"}
    schedule: "0 3 * * *"
