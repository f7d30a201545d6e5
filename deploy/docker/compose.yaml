# SPDX-License-Identifier: MIT
# All of Stint on one machine: Redis with its users and an append-only file, a
# broker, and two workers. The first two commands make the passwords, once.
#   deploy/users deploy/docker/secrets
#   deploy/docker/secrets-for-compose
#   docker compose -f deploy/docker/compose.yaml up --build
# The dashboard is at http://127.0.0.1:7420/: user admin, the password is in
# deploy/docker/secrets/dashboard. For /metrics there is secrets/metrics-token.
name: stint

x-stint: &stint
  image: stint
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
    args: {STINT_USER: "${STINT_USER}"}
  user: ${STINT_USER:?run deploy/docker/secrets-for-compose}
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  networks: [stint]

services:
  redis:
    image: redis:7
    command:
      - redis-server
      - --appendonly
      - "yes"
      - --maxmemory
      - 1gb
      - --maxmemory-policy
      - noeviction
      - --aclfile
      - /run/secrets/users.acl
    restart: unless-stopped
    volumes: [redis:/data]
    secrets: [users.acl]
    networks: [stint]
    healthcheck: # any answer is one: it wants a user
      test: ["CMD-SHELL", "redis-cli ping | grep -q 'PONG\\|NOAUTH'"]
      interval: 2s
      timeout: 2s
      retries: 30

  # The functions in Redis, before the programs that call them.
  library:
    <<: *stint
    restart: on-failure
    command: [library, load]
    environment:
      STINT_URL: redis://stint-deploy@redis
      STINT_PASSWORD_FILE: /run/secrets/deploy
    secrets: [deploy]
    healthcheck: {disable: true}
    depends_on:
      redis: {condition: service_healthy}

  broker:
    <<: *stint
    command: [broker, --listen, "0.0.0.0:7420",
              --users-file, /run/secrets/users,
              --token-file, /run/secrets/tokens, --allow-host, localhost,
              --log, json]
    environment:
      STINT_URL: redis://stint-broker@redis
      STINT_PASSWORD_FILE: /run/secrets/broker
    ports: ["127.0.0.1:7420:7420"]
    secrets: [broker, users, tokens]
    depends_on:
      library: {condition: service_completed_successfully}

  worker:
    <<: *stint
    command: [worker, --config, /etc/stint/worker.json, --shutdown, "30", --log, json]
    deploy: {replicas: 2}
    stop_grace_period: 45s # more than --shutdown and the grace of a run
    environment:
      STINT_URL: redis://stint-worker@redis
      STINT_PASSWORD_FILE: /run/secrets/worker
    configs: [{source: worker.json, target: /etc/stint/worker.json}] # for worker.json
    healthcheck: # It passes when the tasks have loaded, and restarts nothing.
      test: [CMD, stint, healthy, worker]
      interval: 10s
      timeout: 5s
      start_period: 120s
    secrets: [worker]
    depends_on:
      library: {condition: service_completed_successfully}

#archive#  archiver:
#archive#    <<: *stint
#archive#    command: [archive, /archive]
#archive#    environment:
#archive#      STINT_URL: redis://stint-archiver@redis
#archive#      STINT_PASSWORD_FILE: /run/secrets/archiver
#archive#    volumes: [./secrets/archive:/archive] # Git and images leave out this folder.
#archive#    secrets: [archiver]
#archive#    healthcheck: {disable: true}
#archive#    depends_on:
#archive#      library: {condition: service_completed_successfully}
#archive#
configs: {worker.json: {file: ./worker.json}} # for worker.json
secrets:
  users.acl: {file: ./secrets/users.acl.readable}
  deploy: {file: ./secrets/deploy}
  broker: {file: ./secrets/broker}
  worker: {file: ./secrets/worker}
#archive#  archiver: {file: ./secrets/archiver}
  users: {file: ./secrets/users}
  tokens: {file: ./secrets/tokens}

networks:
  stint: {}

volumes:
  redis: {}
