# Tested by: promtool test rules alerts.test.yml
groups:
  - name: destiny
    rules:
      - alert: DestinyReplicaDown
        expr: up{job=~"destiny.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A replica does not answer
          description: Start the replica, or replace it if its machine is lost. Until then the cluster tolerates one fault fewer.
      - alert: DestinyTargetsMissing
        # The second part finds a cluster that has vanished while Prometheus still has another. That part ends after a day.
        expr: >-
          absent(up{job=~"destiny.*"})
          or (count by (job) (last_over_time(up{job=~"destiny.*"}[1d])) unless count by (job) (up{job=~"destiny.*"}))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus knows no replica of a cluster
          description: No other alert can fire. Check that the replicas exist, and that service discovery finds them.
      - alert: DestinyReplicaNotReady
        expr: destiny_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A replica is not ready
          description: GET /readyz of the replica gives the reasons.
      - alert: DestinyReplicaDisagrees
        expr: destiny_disagrees == 1
        labels: { severity: critical }
        annotations:
          summary: A replica has stopped because its results differ from those of its peers
          description: destiny status names the call. Stop the replica, run destiny roll-back on its folder, and start it with the right program.
      - alert: DestinySignerAwaitsApproval
        expr: destiny_signer_awaits_approval == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A new signer awaits the administrators' approval
          description: The replica does not vote. GET /readyz of the replica says what is missing.
      - alert: DestinyClusterUnavailable
        expr: max by (job) (up{job=~"destiny.*"} == 0 or destiny_ready) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No replica is ready
          description: The cluster has no quorum. Run destiny status.
      - alert: DestinyNoProgress
        expr: changes(destiny_executed_slots[2m]) == 0 and min_over_time(destiny_queued_bytes[2m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Commands wait, and nothing executes
          description: Run destiny status --all, which shows who orders and what is awaited.
      - alert: DestinyCheckpointsNotStable
        expr: destiny_taken_checkpoint > destiny_stable_checkpoint and changes(destiny_stable_checkpoint[2m]) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Checkpoints do not become stable
          description: Too few replicas reach the same state. destiny status shows which replicas agree.
      - alert: DestinyReplicaLags
        expr: destiny_lag_slots > 256
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A replica is far behind its peers
          description: The replica cannot keep up, or a faulty peer reports false progress.
      - alert: DestinyLinkDown
        expr: destiny_mesh_linked == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A replica has no link to a peer
          description: The peer is down, or the network between the two replicas is cut.
      - alert: DestinyPeerMisbehaves
        expr: rate(destiny_refused_input_total{peer=~"[0-9]+"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A peer keeps sending input that is refused
          description: The peer is faulty, misconfigured or attacked. The label reason says what it sends.
      - alert: DestinyFrequentViewChanges
        expr: sum by (job, instance) (increase(destiny_view_changes_total[10m])) > 20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Views change often
          description: A replica or a link is slow or unsteady.
      - alert: DestinySlowDisk
        expr: histogram_quantile(0.99, rate(destiny_store_sync_seconds_bucket[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Writes take more than 50 ms to become durable
          description: Every vote waits for the disk.
      - alert: DestinyOverloaded
        expr: nodejs_eventloop_lag_p99_seconds{job=~"destiny.*"} > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A replica has too little processor time
          description: The event loop is more than 50 ms late.
      - alert: DestinyQuotaNearlyUsed
        expr: destiny_state_bytes / destiny_state_quota_bytes > 0.8 or destiny_reserve_used_ratio > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The state takes more than 80% of its quota, or has reached its reserve
          description: Delete data, or raise the quota with destiny quota.
      - alert: DestinyPlainStateNearlyFull
        expr: destiny_plain_state_used_ratio > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A plain state takes more than 80% of its limit
          description: Delete data, or move the state into collections with an upgrade.
      - alert: DestinyShareNearlyUsed
        expr: destiny_share_used_ratio > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A client uses more than 80% of its share
          description: destiny quota names the client, and raises its share.
      - alert: DestinyDiskNearlyFull
        expr: destiny_disk_room_bytes / destiny_disk_bytes < 0.1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A replica's disk has little room left for the state
          description: Delete data, or enlarge the disk. When f + 1 disks have no room, writes that grow the state are refused.
      - alert: DestinyAttachmentsLost
        expr: destiny_attachments_lost > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No replica has the bytes of an attachment
          description: New exports lack the attachment, so keep the older ones. See "Lost attachments" in docs/recovery.md.
      - alert: DestinyWritesRefused
        expr: increase(destiny_quota_refusals_total[5m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes are refused for lack of room
          description: The quota, a client's part of its reserve, a share, a plain state or the disks are full. See destiny quota.
      - alert: DestinyClocksDisagree
        expr: destiny_clocks_disagree == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Commands wait for an agreed time
          description: Too few clocks of replicas agree. Check the load, and then NTP, on every machine.
      - alert: DestinyAgreedTimeAhead
        expr: destiny_agreed_time_ahead_seconds > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The agreed time is ahead of a replica's clock
          description: Check that clock. If it is right, the agreed time stands still. See docs/monitoring.md.
      - alert: DestinyIdempotencyKeysFilling
        expr: max by (job) (destiny_idempotency_fill_ratio) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Requests with new idempotency keys may soon be refused
          description: Lower --idempotency-age of the busiest gateways, or let commands return less. See docs/gateway.md.
      - alert: DestinyWorkFailed
        expr: max by (job) (destiny_open_failures) > 0
        labels: { severity: warning }
        annotations:
          summary: A scheduled command or other background work has failed
          description: destiny failures lists the errors, and repeats or dismisses the work.
      - alert: DestinyCommandHeld
        expr: max by (job) (destiny_held_commands) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A scheduled command, a recurring command or a job has been unable to run for 15 minutes
          description: destiny status names it, and the replicas' logs have its error.
      - alert: DestinyChangeStuck
        expr: max by (job) (destiny_change_pending) == 1
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: A change of members or versions has not taken effect
          description: destiny change says who is not ready and why.
      # Needs node_exporter with --collector.systemd. A unit that waits for its next attempt is "activating".
      - alert: DestinyBackupFailing
        expr: max by (instance) (node_systemd_unit_state{name="destiny-export.service",state=~"activating|failed"}) == 1
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: The daily backup has not succeeded for three hours
          description: journalctl -u destiny-export says why.
      - alert: DestinyFunctionNearsWorkLimit
        expr: max by (job, function) (destiny_function_work_ratio) >= 0.5
        labels: { severity: warning }
        annotations:
          summary: A call has used half of its limit of work or more
          description: Calls fail at the limit. destiny data functions shows the rows that the function reads.
      - alert: DestinyMessagesWaiting
        expr: time() - max by (job, organisation, channel) (destiny_oldest_message_timestamp_seconds) > 900
        labels: { severity: warning }
        annotations:
          summary: A message to {{ $labels.organisation }} on the channel {{ $labels.channel }} has waited for 15 minutes
          description: The log of that organisation's gateway says why. After a restore, it must run destiny messages confirm.
      - alert: DestinyBacklogNearlyFull
        expr: max by (job, organisation) (destiny_message_backlog_fill_ratio) > 0.8
        labels: { severity: critical }
        annotations:
          summary: Commands that send to {{ $labels.organisation }} will soon fail
          description: That organisation's gateway must deliver its messages. See docs/background-work.md.
      # The targets that destiny install writes have the label destiny_part.
      - alert: DestinyGatewayFailing
        expr: up{destiny_part="gateway"} == 0 or destiny_gateway_ready == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A gateway is down, or cannot reach the cluster
          description: journalctl -u 'destiny-gateway@*' says why.
      - alert: DestinyFollowerBehind
        expr: up{destiny_part="follower"} == 0 or destiny_follower_lag_seconds > 60
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A follower is down, or more than a minute behind
          description: journalctl -u destiny-follow says why, for example a full disk. Act before the replicas drop the history that the follower lacks.
      - alert: DestinyMirrorBehind
        expr: up{destiny_part="mirror"} == 0 or destiny_mirror_lag_seconds > 60
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A mirror is down, or more than a minute behind
          description: journalctl -u destiny-mirror says why.
