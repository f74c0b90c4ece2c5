# Every key of the Compose specification, with a value that is not its default. Mappings that the schema does not
# examine, such as `logging`, are reported as a whole.
services:
  server: &server
    annotations: {a: b}
    attach: false
    blkio_config: {weight: 10}
    build:
      context: web
      dockerfile: Other
      target: small
      args: {A: b}
      additional_contexts: {a: b}
      cache_from: [a]
      cache_to: [b]
      entitlements: [network.host]
      extra_hosts: ["a:10.0.0.1"]
      isolation: process
      labels: {a: b}
      network: host
      no_cache: true
      no_cache_filter: [small]
      platforms: [linux/amd64]
      privileged: true
      provenance: mode=max
      pull: true
      sbom: true
      secrets: [token]
      shm_size: 1m
      ssh: [default]
      tags: [other]
      ulimits: {nofile: 1}
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    cgroup: host
    cgroup_parent: a
    command: a
    configs: [{source: settings, target: /a, uid: "1", gid: "1", mode: "440"}]
    container_name: front
    cpu_count: 1
    cpu_percent: 1
    cpu_period: 1
    cpu_quota: 1
    cpu_rt_period: 1
    cpu_rt_runtime: 1
    cpu_shares: 1
    cpuset: "0"
    credential_spec: {file: a}
    depends_on: {other: {condition: service_healthy, restart: true}}
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      labels: {c: d}
      resources:
        limits: &amount {cpus: 1, memory: 1g, pids: 1, devices: [{count: 1}], generic_resources: [{a: b}]}
        reservations: *amount
      restart_policy: {delay: 1s, max_attempts: 2, window: 1s}
      placement: {constraints: [node.role == manager], preferences: [{spread: a}], max_replicas_per_node: 1}
      update_config: &update
        {parallelism: 2, order: start-first, delay: 1s, monitor: 1s, failure_action: pause, max_failure_ratio: 1}
      rollback_config: *update
    develop: {watch: []}
    device_cgroup_rules: [a]
    devices: [/dev/a]
    dns: [10.0.0.1]
    dns_opt: [ndots:1]
    dns_search: [a]
    domainname: a
    entrypoint: a
    env_file: [{path: values.env, format: raw}]
    environment: {A: b}
    expose: [81/udp]
    external_links: [a]
    extra_hosts: ["a:10.0.0.1"]
    gpus: all
    group_add: ["1"]
    healthcheck: {test: a, interval: 1s, timeout: 1s, retries: 1, start_period: 1s, start_interval: 1s}
    hostname: server
    image: a
    init: true
    ipc: host
    isolation: process
    label_file: [values.env]
    labels: {e: f}
    links: [other:linked]
    logging: {driver: none}
    mac_address: a
    mem_swappiness: 0
    memswap_limit: 1
    models: [small]
    network_mode: host
    networks:
      back:
        aliases: [alias]
        driver_opts: {a: b}
        gw_priority: 1
        interface_name: a
        ipv4_address: 10.0.0.2
        ipv6_address: "fd00::2"
        link_local_ips: [169.254.0.1]
        mac_address: a
        priority: 1
    oom_kill_disable: true
    oom_score_adj: 1
    pid: service:other
    pids_limit: 1
    platform: linux/arm64
    ports:
      - {target: 80, published: 8001, host_ip: 10.0.0.3, app_protocol: http, mode: host, name: web}
      - {target: 53, protocol: udp}
    post_start: [&hook {command: a, image: b, user: a, privileged: true, working_dir: /b, environment: {A: c}}]
    pre_start: [*hook]
    pre_stop: [*hook]
    privileged: true
    provider: {type: a}
    pull_policy: always
    pull_refresh_after: 1h
    read_only: true
    runtime: a
    secrets: [{source: token, target: a, uid: "1", gid: "1", mode: "440"}]
    security_opt: [no-new-privileges]
    shm_size: 1m
    stdin_open: true
    stop_grace_period: 1s
    stop_signal: SIGINT
    storage_opt: {size: 1g}
    sysctls: {a: b}
    tmpfs: [/run]
    tty: true
    ulimits: {nofile: 1}
    use_api_socket: true
    user: "1"
    userns_mode: host
    uts: host
    volumes:
      - {type: volume, source: data, target: /data, read_only: true, volume: {labels: {a: b}, nocopy: true, subpath: a}}
      - {type: volume, source: existing, target: /existing}
      - {type: volume, target: /anonymous, read_only: true}
      - {type: tmpfs, target: /memory, read_only: true, tmpfs: {size: 1m, mode: "700"}}
      - {type: bind, source: /etc/a, target: /bind, consistency: cached, bind: {selinux: z}}
      - {type: image, source: a, target: /image, image: {subpath: a}}
    volumes_from: [other]
    working_dir: /a
  other:
    build: {context: web, dockerfile_inline: FROM a}
    cpus: 1
    mem_limit: 1g
    mem_reservation: 1m
    scale: 2
    restart: "no"
    healthcheck: {disable: true}
    configs: [from_file, from_variable, existing]
    secrets: [from_file, from_variable, existing]
  agent:
    image: a
    deploy: {mode: global, replicas: 2, update_config: *update}
    depends_on: {setup: {condition: service_completed_successfully}}
  job:
    image: a
    deploy: {replicas: 2, restart_policy: {condition: on-failure, max_attempts: 2}, update_config: *update}
  setup: {<<: *server, links: [other:second]}
models: {small: {model: a}}
networks:
  back:
    name: a
    external: true
    labels: {a: b}
    driver: overlay
    driver_opts: {a: b}
    attachable: true
    enable_ipv4: false
    enable_ipv6: true
    internal: true
    ipam: {driver: a}
volumes:
  data: {name: a, labels: {a: b}, driver: nfs, driver_opts: {a: b}}
  existing: {external: true}
configs:
  settings: &file {name: a, content: a, labels: {a: b}, driver: a, driver_opts: {a: b}, template_driver: golang}
  from_file: {file: values.env}
  from_variable: {environment: VALUE}
  existing: {external: true}
secrets:
  token: *file
  from_file: {file: values.env}
  from_variable: {environment: VALUE}
  existing: {external: true}
