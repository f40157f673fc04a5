# promtool test rules alerts.test.yml
# What real faults cannot show in minutes: the true durations, several clusters, and the cases that must stay quiet.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a cluster without a leader is not hidden by another that has one
    interval: 1m
    input_series:
      - series: 'coterie_info{job="a", instance="n1"}'
        values: 1x9
      - series: 'coterie_election_is_leader{job="a", instance="n1"}'
        values: 0x9
      - series: 'coterie_info{job="b", instance="n1"}'
        values: 1x9
      - series: 'coterie_election_is_leader{job="b", instance="n1"}'
        values: 1x9
    promql_expr_test:
      - expr: &firing count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="CoterieNoLeader", job="a"}', value: 1 }

  - name: a leader that cannot be scraped is a target that is down, and targets of other jobs are not ours
    interval: 1m
    input_series:
      - series: 'coterie_info{job="a", instance="n1"}'
        values: 1x9
      - series: 'coterie_election_is_leader{job="a", instance="n1"}'
        values: 0x9
      - series: 'coterie_membership_members{job="a", instance="n1", state="alive"}'
        values: 3x9
      - series: 'up{job="a", instance="n2"}'
        values: 0x9
      - series: 'up{job="other", instance="n1"}'
        values: 0x9
      - series: 'up{job="a", instance="n1"}'
        values: 1x9
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="CoterieTargetDown", job="a"}', value: 1 }

  - name: the only agent stays a target that is down after its metrics have gone
    interval: 1m
    input_series:
      - series: 'coterie_membership_members{job="a", instance="n1", state="alive"}'
        values: 1 stale
      - series: 'up{job="a", instance="n1"}'
        values: 1 0x120
    promql_expr_test:
      - expr: *firing
        eval_time: 2h
        exp_samples:
          - { labels: '{alertname="CoterieTargetDown", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieAllTargetsDown", job="a"}', value: 1 }

  - name: a handover between two scrapes is not two leaders
    interval: 1m
    input_series:
      - series: 'coterie_info{job="a", instance="n1"}'
        values: 1x9
      - series: 'coterie_info{job="a", instance="n2"}'
        values: 1x9
      - series: 'coterie_election_is_leader{job="a", instance="n1"}'
        values: 1 1 0 0 1 1
      - series: 'coterie_election_is_leader{job="a", instance="n2"}'
        values: 0 1 1 1 1 1
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="CoterieTwoLeaders", job="a"}', value: 1 }

  - name: a process of shards that was replaced is not a dead agent
    interval: 1m
    input_series:
      - series: 'coterie_membership_members{job="a", instance="n1", state="dead"}'
        values: 1x9
      - series: 'coterie_election_is_leader{job="a", instance="n1"}'
        values: 0x9
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []

  - name: an agent that is cut off does not speak for the engine
    interval: 1m
    input_series:
      - series: 'coterie_store_groups_without_leader{job="a", instance="n1"}'
        values: 1x9
      - series: 'coterie_store_groups_without_leader{job="a", instance="n2"}'
        values: 0x4 1x4
      - series: 'coterie_slots_unserved{job="a", instance="n1"}'
        values: 5461x9
      - series: 'coterie_slots_unserved{job="a", instance="n2"}'
        values: 0x4 5461x4
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="CoterieGroupWithoutLeader", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieSlotsUnserved", job="a"}', value: 1 }

  - name: a node that is back within five minutes raises nothing
    interval: 1m
    input_series:
      - series: 'coterie_store_engine_up{job="a", instance="n1"}'
        values: 0x4 1x20
      - series: 'coterie_store_groups_at_risk{job="a", instance="n1"}'
        values: 1x4 0x20
      - series: 'coterie_troubles{job="a", instance="n1"}'
        values: 1x4 0x20
      - series: 'coterie_start_time_seconds{job="a", instance="n1"}'
        values: 1x4 2x20
      - series: 'coterie_store_leader_changes_total{job="a", instance="n1"}'
        values: 0+1x6 6x20
      - series: 'coterie_store_groups{job="a", instance="n1"}'
        values: 1x25
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples: []

  - name: a node that stays away raises more and more
    interval: 1m
    input_series:
      - series: 'coterie_store_engine_up{job="a", instance="n1"}'
        values: 0x20
      - series: 'coterie_store_groups_at_risk{job="a", instance="n1"}'
        values: 1x20
      - series: 'coterie_troubles{job="a", instance="n1"}'
        values: 1x20
      - series: 'coterie_reads_replica_age_seconds{job="a", instance="n1"}'
        values: 0+60x20
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="CoterieEngineDown", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieReplicaBehind", job="a"}', value: 1 }
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="CoterieEngineDown", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieReplicaBehind", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieQuorumAtRisk", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieDegraded", job="a"}', value: 1 }

  - name: findings raise an alert by their level, unless they have one of their own
    interval: 1m
    input_series:
      - series: 'coterie_engine_findings{job="a", instance="n1", code="etcd.noSpace", level="outage"}'
        values: 1x20
      - series: 'coterie_engine_findings{job="b", instance="n1", code="host.badLayout", level="problem"}'
        values: 1x20
      - series: 'coterie_engine_findings{job="c", instance="n1", code="group.noQuorum", level="outage"}'
        values: 1x20
      - series: 'coterie_engine_findings{job="c", instance="n1", code="member.silent", level="problem"}'
        values: 1x20
      - series: 'coterie_engine_findings{job="c", instance="n1", code="copy.behind", level="note"}'
        values: 1x20
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="CoterieEngineOutage", job="a"}', value: 1 }
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="CoterieEngineOutage", job="a"}', value: 1 }
          - { labels: '{alertname="CoterieEngineAtRisk", job="b"}', value: 1 }

  - name: changes and regret count per group
    interval: 1m
    input_series:
      - series: 'coterie_store_groups{job="a", instance="n1"}'
        values: 200x70
      - series: 'coterie_store_groups_led{job="a", instance="n1"}'
        values: 70x70
      - series: 'coterie_store_leader_changes_total{job="a", instance="n1"}'
        values: 0+40x70
      - series: 'coterie_locality_regret_seconds{job="a", instance="n1"}'
        values: 0.5x70
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples: []

  - name: one group flaps, and its leader is far away for an hour
    interval: 1m
    input_series:
      - series: 'coterie_store_groups{job="a", instance="n1"}'
        values: 1x70
      - series: 'coterie_store_groups_led{job="a", instance="n1"}'
        values: 1x70
      - series: 'coterie_store_leader_changes_total{job="a", instance="n1"}'
        values: 0+1x15 15x55
      - series: 'coterie_locality_regret_seconds{job="a", instance="n1"}'
        values: 0.1x70
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="CoterieLeaderFlapping", job="a"}', value: 1 }
      - expr: *firing
        eval_time: 59m
        exp_samples: []
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - { labels: '{alertname="CoterieLeaderFarAway", job="a"}', value: 1 }

  - name: a slow drain is not stuck until it stands still
    interval: 1m
    input_series:
      - series: 'coterie_drain_remaining{job="a", instance="n1", node="n2", kind="slots"}'
        values: 5000-10x30 4700x30
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="CoterieDrainStuck", job="a"}', value: 1 }
    alert_rule_test:
      - alertname: CoterieDrainStuck
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: a, node: n2, severity: warning }
            exp_annotations:
              summary: n2 of a is drained, but its work is not leaving.
              command: coterie drain n2 --dry-run

  - name: a former leader's plan does not count
    interval: 1m
    input_series:
      - series: 'coterie_rebalancer_planned_moves{job="a", instance="n1"}'
        values: 40x130
      - series: 'coterie_slots_cluster_up{job="a", instance="n1"}'
        values: 1x130
      - series: 'coterie_election_is_leader{job="a", instance="n1"}'
        values: 0x64 1x65
    promql_expr_test:
      - expr: *firing
        eval_time: 64m
        exp_samples: []
      - expr: *firing
        eval_time: 125m
        exp_samples:
          - { labels: '{alertname="CoterieSlotsUneven", job="a"}', value: 1 }

  - name: a handler's own errors are not calls without a response
    interval: 1m
    input_series:
      - series: 'coterie_shards_calls_total{job="a", instance="n1", space="rooms", outcome="failed"}'
        values: 0+600x30
      - series: 'coterie_shards_calls_total{job="a", instance="n1", space="rooms", outcome="unknown"}'
        values: 0x14 0+60x15
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples: []
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="CoterieShardCallsFailing", job="a"}', value: 1 }

  - name: one kind of shards stops while another runs
    interval: 1m
    input_series:
      - series: 'coterie_shards_owned{job="a", instance="n1", space="rooms"}'
        values: 0x9
      - series: 'coterie_shards_owned{job="a", instance="n1", space="carts"}'
        values: 4x9
      - series: 'coterie_shards_owned{job="a", instance="n2", space="carts"}'
        values: 0x9
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="CoterieShardsStopped", job="a"}', value: 1 }

  - name: a job whose targets have all left service discovery is down, until it counts as removed
    interval: 1m
    input_series:
      - series: 'coterie_membership_members{job="a", instance="n1", state="alive"}'
        values: 1 stale
      - series: 'up{job="a", instance="n1"}'
        values: 1 stale
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="CoterieAllTargetsDown", job="a"}', value: 1 }
      - expr: *firing
        eval_time: 62m
        exp_samples: []

  - name: a sick group is named, also across a change of coordinator, and one that is being repaired is not
    interval: 1m
    input_series:
      - series: 'coterie_replicas_unhealthy_group{job="a", instance="n1", group="down", state="unavailable"}'
        values: 1x15
      - series: 'coterie_replicas_unhealthy_group{job="a", instance="n1", group="short", state="degraded"}'
        values: 1x4 stale
      - series: 'coterie_replicas_unhealthy_group{job="a", instance="n2", group="short", state="degraded"}'
        values: _x5 1x10
      - series: 'coterie_replicas_unhealthy_group{job="a", instance="n1", group="repaired", state="degraded"}'
        values: 1x5 stale
      - series: 'coterie_replicas_move_age_seconds{job="a", instance="n1", group="large", stage="learner"}'
        values: 3300+60x15
      - series: 'coterie_replicas_group_size_bytes{job="a", instance="n1", group="large"}'
        values: 70+5x15
      - series: 'coterie_replicas_group_max_size_bytes{job="a", instance="n1", group="large"}'
        values: 100x15
      - series: 'coterie_replicas_backup_overdue{job="a", instance="n1", group="large"}'
        values: 1x15
      - series: 'coterie_replicas_backup_failing{job="a", instance="n1", member="n2", step="copy"}'
        values: 1x15
    promql_expr_test:
      - expr: &groups count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="CoterieGroupUnavailable", group="down"}', value: 1 }
      - expr: *groups
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="CoterieGroupUnavailable", group="down"}', value: 1 }
          - { labels: '{alertname="CoterieGroupDegraded", group="short"}', value: 1 }
          - { labels: '{alertname="CoterieReplicaMoveSlow", group="large"}', value: 1 }
          - { labels: '{alertname="CoterieGroupNearLimit", group="large"}', value: 1 }
          - { labels: '{alertname="CoterieBackupOverdue", group="large"}', value: 1 }
          - { labels: '{alertname="CoterieBackupFailing"}', value: 1 }
