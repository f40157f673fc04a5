# Alerts for Coterie. Give each cluster a scrape job of its own: the rules tell clusters apart by the label `job`.
# `critical`: requests fail, or nothing steers the cluster. `warning`: look at it today. `command` is what to run next.
# Every `for` outlasts a rolling restart in which a node is back within five minutes.
groups:
  - name: coterie-agents
    rules:
      - alert: CoterieNoLeader
        # If a living agent is not scraped, it may be the leader.
        expr: |
          max by (job) (coterie_election_is_leader and on (job, instance) coterie_info) == 0
          unless count by (job) (coterie_info) < max by (job) (coterie_membership_members{state="alive"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The agents of {{ $labels.job }} have no leader, so no drain, pin or pause can be stored."
          command: coterie why leader

      - alert: CoterieTwoLeaders
        expr: sum by (job) (coterie_election_is_leader and on (job, instance) coterie_info) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} agents of {{ $labels.job }} lead at once, or the job has several clusters."
          command: coterie why leader

      - alert: CoterieElectionConfigDiffers
        expr: max by (job) (coterie_election_other_configs) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} differ in their voters, strategy or lease."
          command: coterie why leader

      - alert: CoterieAllTargetsDown
        # No other critical rule can fire then. A job counts as Coterie's for a week after its last metric,
        # or for an hour once service discovery finds no target: that is also how a cluster is removed.
        expr: |
          (max by (job) (up) == 0 and on (job) last_over_time(coterie_membership_members{state="alive"}[7d]))
          or (max by (job) (last_over_time(coterie_membership_members{state="alive"}[1h])) unless on (job) up)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus can scrape no process of {{ $labels.job }}."
          command: coterie status

      - alert: CoterieTargetDown
        expr: up == 0 and on (job) last_over_time(coterie_membership_members{state="alive"}[7d])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }} of {{ $labels.job }}."
          command: coterie status

      - alert: CoterieMemberDead
        expr: max by (job) (coterie_membership_members{state="dead"} and on (job, instance) coterie_info) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} of the agents of {{ $labels.job }} died or cannot be reached by the others. If one is gone for good, as a replaced pod is: coterie members force-leave NODE"
          command: coterie members --wide

      - alert: CoterieAgentRestarting
        expr: changes(coterie_start_time_seconds[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "The agent at {{ $labels.instance }} keeps restarting. Its log has the cause."
          command: journalctl --unit coterie --lines 50

      - alert: CoterieReloadFailed
        expr: coterie_config_last_reload_successful == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The agent at {{ $labels.instance }} refused its changed configuration, and runs with the old one. Only that agent knows why."
          command: "coterie status --endpoint {{ $labels.instance }}"

      - alert: CoterieLogLinesDropped
        expr: increase(coterie_log_dropped_lines_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The agent at {{ $labels.instance }} loses log lines ({{ $labels.kind }}): the disk is full, or the reader is slow or gone."
          command: coterie events --since 15m

      - alert: CoterieDrainStuck
        expr: |
          sum by (job, node) (coterie_drain_remaining) > 0
          and sum by (job, node) (coterie_drain_remaining) >= sum by (job, node) (coterie_drain_remaining offset 10m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.job }} is drained, but its work is not leaving."
          command: "coterie drain {{ $labels.node }} --dry-run"

      - alert: CoterieDegraded
        # Everything that `coterie status` reports, also what has no alert of its own.
        expr: max by (job) (coterie_troubles) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has a lasting problem."
          command: coterie status

  - name: coterie-engines
    rules:
      - alert: CoterieEngineOutage
        # A lost quorum or leader has an alert of its own.
        expr: max by (job, code) (coterie_engine_findings{level="outage", code!~"group.no(Quorum|Leader)"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The engine of {{ $labels.job }} refuses requests: {{ $labels.code }}."
          command: coterie status

      - alert: CoterieEngineAtRisk
        # A member that is down has an alert of its own.
        expr: max by (job, code) (coterie_engine_findings{level="problem", code!="member.silent"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The engine of {{ $labels.job }} is near a limit, or one failure from an outage: {{ $labels.code }}."
          command: coterie status

  - name: coterie-leaders
    rules:
      - alert: CoterieGroupWithoutLeader
        # `min`: an agent that is cut off sees no leader, though the others have one.
        expr: min by (job) (coterie_store_groups_without_leader) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} of the groups of {{ $labels.job }} have no leader and take no writes."
          command: coterie status

      - alert: CoterieQuorumAtRisk
        expr: max by (job) (coterie_store_groups_at_risk) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} of the groups of {{ $labels.job }} have lost a voter, and will stop if another voter fails."
          command: coterie engine

      - alert: CoterieEngineDown
        expr: coterie_store_engine_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The engine beside {{ $labels.instance }} does not answer, or refuses the agent."
          command: coterie status

      - alert: CoterieReplicaBehind
        expr: max by (job, instance) (coterie_reads_replica_age_seconds) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The replica beside {{ $labels.instance }} is more than 10 s behind, so reads go to other nodes."
          command: coterie engine

      - alert: CoterieLeaderFlapping
        # A rolling restart changes a group's leader about once per voter.
        expr: max by (job) (increase(coterie_store_leader_changes_total[15m]) / (coterie_store_groups > 0)) > 8
        labels: { severity: warning }
        annotations:
          summary: "The leaders of {{ $labels.job }} keep changing."
          command: coterie history

      - alert: CoterieLeaderFarAway
        # If you keep leaders far away on purpose, with pins or `locality.maxDetour`, raise the 20 ms.
        expr: max by (job) (coterie_locality_regret_seconds / (coterie_store_groups_led > 0)) > 0.02
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A write to {{ $labels.job }} takes {{ $value | humanizeDuration }} longer than under the best leader."
          command: coterie groups

  - name: coterie-replicas
    rules:
      - alert: CoterieGroupUnavailable
        expr: max by (job, group) (coterie_replicas_unhealthy_group{state="unavailable"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has no leader with a majority, or cannot be read."
          command: "coterie why replicas {{ $labels.group }}"

      - alert: CoterieGroupDegraded
        # By default, the agents begin a repair after five minutes.
        expr: max by (job, group) (coterie_replicas_unhealthy_group{state="degraded"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} is degraded, and no repair is in progress."
          command: "coterie why replicas {{ $labels.group }}"

      - alert: CoterieReplicaMoveSlow
        # Raise the hour if your largest group takes longer to copy.
        expr: max by (job, group) (coterie_replicas_move_age_seconds) > 3600
        labels: { severity: warning }
        annotations:
          summary: "A replica of group {{ $labels.group }} of {{ $labels.job }} has been moving for {{ $value | humanizeDuration }}."
          command: "coterie why replicas {{ $labels.group }}"

      - alert: CoterieGroupNearLimit
        expr: max by (job, group) (coterie_replicas_group_size_bytes / coterie_replicas_group_max_size_bytes) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} has used more than 80 % of its limit."
          command: "coterie group show {{ $labels.group }}"

      - alert: CoterieBackupOverdue
        expr: max by (job, group) (coterie_replicas_backup_overdue) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The backup of group {{ $labels.group }} of {{ $labels.job }} is overdue."
          command: "coterie group backups {{ $labels.group }}"

      - alert: CoterieBackupFailing
        expr: max by (job, member, step) (coterie_replicas_backup_failing) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} cannot {{ $labels.step }} its backups."
          command: coterie status

  - name: coterie-slots
    rules:
      - alert: CoterieSlotsUnserved
        expr: min by (job) (coterie_slots_unserved) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} slots of {{ $labels.job }} have no primary that answers."
          command: coterie status

      - alert: CoterieValkeyUnreachable
        expr: max by (job) (coterie_slots_cluster_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No agent of {{ $labels.job }} can read the cluster: its servers are down, or reject the credentials."
          command: coterie status

      - alert: CoterieValkeyServerDown
        expr: max by (job) (coterie_slots_servers{state="down"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} of the servers of {{ $labels.job }} do not answer."
          command: coterie engine

      - alert: CoterieSlotMovesBlocked
        expr: max by (job) (coterie_slots_moves_blocked) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The slots of {{ $labels.job }} cannot be planned or moved."
          command: coterie status

      - alert: CoterieSlotsUneven
        # A former leader still reports its last plan. The range bridges an election.
        expr: |
          max by (job) (
            coterie_rebalancer_planned_moves
            and on (job, instance) max_over_time(coterie_election_is_leader[5m]) == 1
            and on (job, instance) coterie_slots_cluster_up
          ) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Moving {{ $value }} slots would even out the load of {{ $labels.job }}."
          command: coterie rebalance

  - name: coterie-shards
    rules:
      - alert: CoterieShardsStopped
        # No process coordinates then, so none counts the shards without an owner.
        expr: sum by (job, space) (coterie_shards_owned) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No shard of {{ $labels.space }} runs. Check the store, or that most peers are up."
          command: coterie shards

      - alert: CoterieShardsWithoutOwner
        expr: max by (job, space) (coterie_shards_without_owner) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} of the shards of {{ $labels.space }} run in no process."
          command: "coterie shards {{ $labels.space }}"

      - alert: CoterieShardsFailing
        expr: sum by (job, space) (coterie_shards_failing) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The work of {{ $value }} of the shards of {{ $labels.space }} keeps failing."
          command: coterie shards

      - alert: CoterieShardCallsFailing
        # `failed` is left out: the handler ran, and its error may be an ordinary response.
        expr: |
          sum by (job, space) (rate(coterie_shards_calls_total{outcome=~"notRun|unknown"}[5m]))
          / sum by (job, space) (rate(coterie_shards_calls_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.space }} get no response."
          command: coterie shards --hot

      - alert: CoterieShardsWithoutStandby
        expr: max by (job, space) (coterie_shards_without_warm_standby) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} of the shards of {{ $labels.space }} have no warm standby, and must load after a crash."
          command: "coterie shards {{ $labels.space }}"
