# SPDX-License-Identifier: Apache-2.0
# A cluster of containers, for `docker compose` and docker-compose 1.29. deploy/compose/up.sh
# (make compose-up) sets the variables, makes the image and the cluster out of the members.
# The members alone, each without a cluster yet: docker compose -f deploy/compose.yaml up -d
# Members reach each other by service name. The fixed addresses are for clients on the host, which
# cannot resolve those names; without RINGKEEP_CLIENT_HOST clients are given the name, too.
x-member: &member
  image: ${RINGKEEP_IMAGE:-ringkeep:latest}
  build: {context: .., dockerfile: deploy/Dockerfile, network: host}
  labels: {ringkeep.file: "${RINGKEEP_FILE:-}"} # by which compose-up sees containers of another file
  init: true
  read_only: true
  tmpfs: ["/tmp:size=8m,mode=1777,noexec"]
  cap_drop: [ALL]
  # Only for the launcher, which manages the directories and processes of two users (docs/internals/decisions.md).
  cap_add: [CHOWN, IPC_LOCK, KILL, SETGID, SETUID]
  security_opt: ["no-new-privileges:true"]
  ulimits: {core: 0} # memlock: the core has IPC_LOCK, and not every engine may raise the limit
  mem_limit: 1g
  pids_limit: 128
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: ["CMD", "/usr/libexec/ringkeep/container", "healthy"]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 10s
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

services:
  m1:
    <<: *member
    container_name: ${RINGKEEP_PROJECT:-ringkeep}-m1
    command: [m1, m1, "${RINGKEEP_WORKERS:-auto}"]
    environment: {RINGKEEP_CLIENT_HOST: "${RINGKEEP_NET:-10.89.0}.11"}
    volumes: ["m1:/var/lib/ringkeep"]
    networks: {members: {ipv4_address: "${RINGKEEP_NET:-10.89.0}.11"}}
  m2:
    <<: *member
    container_name: ${RINGKEEP_PROJECT:-ringkeep}-m2
    command: [m2, m2, "${RINGKEEP_WORKERS:-auto}"]
    environment: {RINGKEEP_CLIENT_HOST: "${RINGKEEP_NET:-10.89.0}.12"}
    volumes: ["m2:/var/lib/ringkeep"]
    networks: {members: {ipv4_address: "${RINGKEEP_NET:-10.89.0}.12"}}
  m3:
    <<: *member
    container_name: ${RINGKEEP_PROJECT:-ringkeep}-m3
    command: [m3, m3, "${RINGKEEP_WORKERS:-auto}"]
    environment: {RINGKEEP_CLIENT_HOST: "${RINGKEEP_NET:-10.89.0}.13"}
    volumes: ["m3:/var/lib/ringkeep"]
    networks: {members: {ipv4_address: "${RINGKEEP_NET:-10.89.0}.13"}}
  m4: # started by name: make compose-demo adds it, or MEMBERS=4
    <<: *member
    profiles: [fourth]
    container_name: ${RINGKEEP_PROJECT:-ringkeep}-m4
    command: [m4, m4, "${RINGKEEP_WORKERS:-auto}"]
    environment: {RINGKEEP_CLIENT_HOST: "${RINGKEEP_NET:-10.89.0}.14"}
    volumes: ["m4:/var/lib/ringkeep"]
    networks: {members: {ipv4_address: "${RINGKEEP_NET:-10.89.0}.14"}}

volumes:
  m1:
  m2:
  m3:
  m4:

networks:
  members: # nothing leads out of it; the host itself reaches it
    internal: true
    ipam: {config: [{subnet: "${RINGKEEP_NET:-10.89.0}.0/24"}]}
