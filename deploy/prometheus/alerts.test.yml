# Each alert has series that must raise it, and similar series that must not.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: DestinyReplicaDown fires
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaDown",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyReplicaDown stays quiet
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaDown",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyTargetsMissing fires
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x10 stale }
    promql_expr_test:
      - {
          expr: 'count(count by (alertname) (ALERTS{alertname="DestinyTargetsMissing",alertstate="firing"})) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyTargetsMissing fires for one of two clusters
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x10 stale }
      - { series: 'up{job="destiny-other",instance="b"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(count by (alertname) (ALERTS{alertname="DestinyTargetsMissing",alertstate="firing"})) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyTargetsMissing fires if there never was a target
    interval: 1m
    input_series:
      - { series: 'up{job="node",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(count by (alertname) (ALERTS{alertname="DestinyTargetsMissing",alertstate="firing"})) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyTargetsMissing stays quiet
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x10 stale }
      - { series: 'up{job="destiny",instance="b"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(count by (alertname) (ALERTS{alertname="DestinyTargetsMissing",alertstate="firing"})) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyReplicaNotReady fires
    interval: 1m
    input_series:
      - { series: 'destiny_ready{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaNotReady",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyReplicaNotReady stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_ready{job="destiny",instance="a"}', values: 1x28 0x2 1x30 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaNotReady",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinySignerAwaitsApproval fires
    interval: 1m
    input_series:
      - { series: 'destiny_signer_awaits_approval{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinySignerAwaitsApproval",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinySignerAwaitsApproval stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_signer_awaits_approval{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinySignerAwaitsApproval",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyClusterUnavailable fires
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x60 }
      - { series: 'destiny_ready{job="destiny",instance="a"}', values: 0x60 }
      - { series: 'up{job="destiny",instance="b"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyClusterUnavailable",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyClusterUnavailable stays quiet
    interval: 1m
    input_series:
      - { series: 'up{job="destiny",instance="a"}', values: 1x60 }
      - { series: 'destiny_ready{job="destiny",instance="a"}', values: 1x60 }
      - { series: 'up{job="destiny",instance="b"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyClusterUnavailable",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyNoProgress fires
    interval: 1m
    input_series:
      - { series: 'destiny_executed_slots{job="destiny",instance="a"}', values: 7x60 }
      - { series: 'destiny_queued_bytes{job="destiny",instance="a"}', values: 100x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyNoProgress",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyNoProgress stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_executed_slots{job="destiny",instance="a"}', values: 7x60 }
      - { series: 'destiny_queued_bytes{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyNoProgress",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyCheckpointsNotStable fires
    interval: 1m
    input_series:
      - { series: 'destiny_taken_checkpoint{job="destiny",instance="a"}', values: 128x60 }
      - { series: 'destiny_stable_checkpoint{job="destiny",instance="a"}', values: 64x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyCheckpointsNotStable",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyCheckpointsNotStable stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_taken_checkpoint{job="destiny",instance="a"}', values: 128+64x60 }
      - { series: 'destiny_stable_checkpoint{job="destiny",instance="a"}', values: 64+64x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyCheckpointsNotStable",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyReplicaLags fires
    interval: 1m
    input_series:
      - { series: 'destiny_lag_slots{job="destiny",instance="a"}', values: 1000x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaLags",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyReplicaLags stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_lag_slots{job="destiny",instance="a"}', values: 3x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaLags",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyLinkDown fires
    interval: 1m
    input_series:
      - { series: 'destiny_mesh_linked{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyLinkDown",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyLinkDown stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_mesh_linked{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyLinkDown",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyPeerMisbehaves fires
    interval: 1m
    input_series:
      - { series: 'destiny_refused_input_total{job="destiny",instance="a",peer="2"}', values: 0+5x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyPeerMisbehaves",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyPeerMisbehaves stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_refused_input_total{job="destiny",instance="a",peer="2"}', values: 5x60 }
      - { series: 'destiny_refused_input_total{job="destiny",instance="a",peer="-"}', values: 0+5x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyPeerMisbehaves",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyFrequentViewChanges fires
    interval: 1m
    input_series:
      - { series: 'destiny_view_changes_total{job="destiny",instance="a"}', values: 0+5x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFrequentViewChanges",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyFrequentViewChanges stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_view_changes_total{job="destiny",instance="a"}', values: 0x30 3x30 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFrequentViewChanges",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinySlowDisk fires
    interval: 1m
    input_series:
      - { series: 'destiny_store_sync_seconds_bucket{job="destiny",instance="a",le="0.05"}', values: 0x60 }
      - { series: 'destiny_store_sync_seconds_bucket{job="destiny",instance="a",le="0.5"}', values: 0+9x60 }
      - { series: 'destiny_store_sync_seconds_bucket{job="destiny",instance="a",le="+Inf"}', values: 0+9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinySlowDisk",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinySlowDisk stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_store_sync_seconds_bucket{job="destiny",instance="a",le="0.05"}', values: 0+9x60 }
      - { series: 'destiny_store_sync_seconds_bucket{job="destiny",instance="a",le="+Inf"}', values: 0+9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinySlowDisk",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyOverloaded fires
    interval: 1m
    input_series:
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="destiny",instance="a"}', values: 0.2x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyOverloaded",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyOverloaded stays quiet
    interval: 1m
    input_series:
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="destiny",instance="a"}', values: 0.01x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyOverloaded",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyQuotaNearlyUsed fires
    interval: 1m
    input_series:
      - { series: 'destiny_state_bytes{job="destiny",instance="a"}', values: 81x60 }
      - { series: 'destiny_state_quota_bytes{job="destiny",instance="a"}', values: 100x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyQuotaNearlyUsed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyQuotaNearlyUsed stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_state_bytes{job="destiny",instance="a"}', values: 79x60 }
      - { series: 'destiny_state_quota_bytes{job="destiny",instance="a"}', values: 100x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyQuotaNearlyUsed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyQuotaNearlyUsed fires in the reserve
    interval: 1m
    input_series:
      - { series: 'destiny_reserve_used_ratio{job="destiny",instance="a"}', values: 0.1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyQuotaNearlyUsed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyPlainStateNearlyFull fires
    interval: 1m
    input_series:
      - { series: 'destiny_plain_state_used_ratio{job="destiny",instance="a"}', values: 0.9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyPlainStateNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyPlainStateNearlyFull stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_plain_state_used_ratio{job="destiny",instance="a"}', values: 0.7x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyPlainStateNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyShareNearlyUsed fires
    interval: 1m
    input_series:
      - { series: 'destiny_share_used_ratio{job="destiny",instance="a"}', values: 0.9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyShareNearlyUsed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyShareNearlyUsed stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_share_used_ratio{job="destiny",instance="a"}', values: 0.7x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyShareNearlyUsed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyAttachmentsLost fires
    interval: 1m
    input_series:
      - { series: 'destiny_attachments_lost{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyAttachmentsLost",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyAttachmentsLost stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_attachments_lost{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyAttachmentsLost",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyDiskNearlyFull fires
    interval: 1m
    input_series:
      - { series: 'destiny_disk_room_bytes{job="destiny",instance="a"}', values: 9x60 }
      - { series: 'destiny_disk_bytes{job="destiny",instance="a"}', values: 100x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyDiskNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyDiskNearlyFull stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_disk_room_bytes{job="destiny",instance="a"}', values: 11x60 }
      - { series: 'destiny_disk_bytes{job="destiny",instance="a"}', values: 100x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyDiskNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyWritesRefused fires
    interval: 1m
    input_series:
      - { series: 'destiny_quota_refusals_total{job="destiny",instance="a"}', values: 0+1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyWritesRefused",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyWritesRefused stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_quota_refusals_total{job="destiny",instance="a"}', values: 5x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyWritesRefused",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyReplicaDisagrees fires
    interval: 1m
    input_series:
      - { series: 'destiny_disagrees{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaDisagrees",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyReplicaDisagrees stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_disagrees{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyReplicaDisagrees",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyClocksDisagree fires
    interval: 1m
    input_series:
      - { series: 'destiny_clocks_disagree{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyClocksDisagree",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyClocksDisagree stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_clocks_disagree{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyClocksDisagree",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyAgreedTimeAhead fires
    interval: 1m
    input_series:
      - { series: 'destiny_agreed_time_ahead_seconds{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyAgreedTimeAhead",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyAgreedTimeAhead stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_agreed_time_ahead_seconds{job="destiny",instance="a"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyAgreedTimeAhead",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyIdempotencyKeysFilling fires
    interval: 1m
    input_series:
      - { series: 'destiny_idempotency_fill_ratio{job="destiny",instance="a"}', values: 0.9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyIdempotencyKeysFilling",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyIdempotencyKeysFilling stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_idempotency_fill_ratio{job="destiny",instance="a"}', values: 0.7x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyIdempotencyKeysFilling",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyWorkFailed fires
    interval: 1m
    input_series:
      - { series: 'destiny_open_failures{job="destiny",instance="a"}', values: 0x28 1x30 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyWorkFailed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyWorkFailed stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_open_failures{job="destiny",instance="a"}', values: 3x20 0x40 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyWorkFailed",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyCommandHeld fires
    interval: 1m
    input_series:
      - { series: 'destiny_held_commands{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyCommandHeld",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyCommandHeld stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_held_commands{job="destiny",instance="a"}', values: 0x20 1x40 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyCommandHeld",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyChangeStuck fires
    interval: 1m
    input_series:
      - { series: 'destiny_change_pending{job="destiny",instance="a"}', values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyChangeStuck",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyChangeStuck stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_change_pending{job="destiny",instance="a"}', values: 0x20 1x10 0x30 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyChangeStuck",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyBackupFailing fires
    interval: 1m
    input_series:
      - series: 'node_systemd_unit_state{instance="a",name="destiny-export.service",state="activating"}'
        values: 1x300
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyBackupFailing",alertstate="firing"}) or vector(0)',
          eval_time: 4h,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyBackupFailing stays quiet
    interval: 1m
    input_series:
      - series: 'node_systemd_unit_state{instance="a",name="destiny-export.service",state="activating"}'
        values: 0x170 1x70 0x60
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyBackupFailing",alertstate="firing"}) or vector(0)',
          eval_time: 4h,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyFunctionNearsWorkLimit fires
    interval: 1m
    input_series:
      - { series: 'destiny_function_work_ratio{function="total"}', values: 0.5x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFunctionNearsWorkLimit",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyFunctionNearsWorkLimit stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_function_work_ratio{function="total"}', values: 0.4x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFunctionNearsWorkLimit",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyMessagesWaiting fires
    interval: 1m
    input_series:
      - { series: 'destiny_oldest_message_timestamp_seconds{organisation="a",channel="erp"}', values: 60x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyMessagesWaiting",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyMessagesWaiting stays quiet
    interval: 1m
    input_series:
      - {
          series: 'destiny_oldest_message_timestamp_seconds{organisation="a",channel="erp"}',
          values: 0+50x60,
        }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyMessagesWaiting",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyBacklogNearlyFull fires
    interval: 1m
    input_series:
      - { series: 'destiny_message_backlog_fill_ratio{organisation="a"}', values: 0.9x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyBacklogNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyBacklogNearlyFull stays quiet
    interval: 1m
    input_series:
      - { series: 'destiny_message_backlog_fill_ratio{organisation="a"}', values: 0.7x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyBacklogNearlyFull",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyGatewayFailing fires
    interval: 1m
    input_series:
      - { series: "destiny_gateway_ready", values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyGatewayFailing",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyGatewayFailing fires without a process
    interval: 1m
    input_series:
      - { series: 'up{destiny_part="gateway"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyGatewayFailing",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyGatewayFailing stays quiet
    interval: 1m
    input_series:
      - { series: "destiny_gateway_ready", values: 1x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyGatewayFailing",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyFollowerBehind fires
    interval: 1m
    input_series:
      - { series: "destiny_follower_lag_seconds", values: 90x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFollowerBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyFollowerBehind fires without a process
    interval: 1m
    input_series:
      - { series: 'up{destiny_part="follower"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFollowerBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyFollowerBehind stays quiet
    interval: 1m
    input_series:
      - { series: "destiny_follower_lag_seconds", values: 2x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyFollowerBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
  - name: DestinyMirrorBehind fires
    interval: 1m
    input_series:
      - { series: "destiny_mirror_lag_seconds", values: 90x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyMirrorBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyMirrorBehind fires without a process
    interval: 1m
    input_series:
      - { series: 'up{destiny_part="mirror"}', values: 0x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyMirrorBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 1 }],
        }
  - name: DestinyMirrorBehind stays quiet
    interval: 1m
    input_series:
      - { series: "destiny_mirror_lag_seconds", values: 2x60 }
    promql_expr_test:
      - {
          expr: 'count(ALERTS{alertname="DestinyMirrorBehind",alertstate="firing"}) or vector(0)',
          eval_time: 30m,
          exp_samples: [{ value: 0 }],
        }
