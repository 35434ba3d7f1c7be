# Tests of an application against DNS faults. docs/guides/ci.md has the commands.
services:
  dns:
    image: router-hosts:0.11.0
    pull_policy: never
    command: dev --nodes 1 --dir /data/lab --dns 0.0.0.0:53
    environment:
      ROUTER_HOSTS_CONFIG: /data/lab/client.toml
      ROUTER_HOSTS_DEV: /data/lab
    healthcheck:
      test: [CMD, router-hosts, health, ready]
      interval: 1s
      retries: 60
    networks:
      default:
        ipv4_address: 10.53.0.53
  app:
    # Your own image, and the command that keeps it running.
    image: busybox
    command: sleep 3600
    stop_signal: SIGKILL
    dns: 10.53.0.53
    depends_on:
      dns:
        condition: service_healthy
networks:
  default:
    ipam:
      config:
        - subnet: 10.53.0.0/24
