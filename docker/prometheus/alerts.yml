# What to do about each alert: docs/guides/monitoring.md#alerts. Those with `severity: page` cannot wait until morning.
groups:
  - name: weir
    rules:
      - alert: WeirDown
        expr: up{job="weir"} == 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not answer" }
      - alert: WeirNotReady
        expr: weir_ready == 0 unless weir_draining == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not serve" }
      - alert: WeirStale
        expr: weir_stale == 1
        for: 20s
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} lacks recent events, and sends its subscribers away" }
      - alert: WeirLeftDrained
        expr: weir_draining == 1
        for: 6h
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has been drained for hours" }
      - alert: WeirDataDiffers
        expr: weir_digest_dispute == 1
        labels: { severity: page }
        annotations: { summary: "Members have different data, so no writes are accepted" }
      - alert: WeirDiskFailing
        expr: weir_disk_failing == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "The disk of {{ $labels.instance }} is full, hangs, or takes no packs" }
      - alert: WeirDiskFilling
        expr: weir_disk_free_bytes / weir_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} are free" }
      - alert: WeirDiskSlow
        expr: histogram_quantile(0.99, rate(weir_disk_flush_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "One flush of 100 takes {{ $value | humanizeDuration }} on {{ $labels.instance }}" }
      - alert: WeirPackingBehind
        expr: weir_log_unpacked_bytes / (weir_log_unpacked_bytes_max > 0) > 0.75 and delta(weir_log_unpacked_bytes[10m]) >= 0
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "The unpacked log of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its bound" }
      - alert: WeirCoreBusy
        expr: weir_core_busy_ratio > 0.8
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "The core's thread of {{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time" }
      - alert: WeirErasureLate
        expr: weir_erasure_waiting_seconds > weir_erasure_waiting_seconds_max
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "Removed events have waited {{ $value | humanizeDuration }} for their erasure" }
      - alert: WeirPackDamaged
        expr: weir_packs_damaged > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has a damaged pack that it cannot repair" }
      - alert: WeirPacksDiffer
        expr: weir_packs_differing_total > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} and another member have built a pack with different content" }
      - alert: WeirBucketDown
        expr: weir_bucket_down == 1
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot read evicted events, as its bucket is down" }
      - alert: WeirBucketBadObject
        expr: weir_bucket_bad_packs > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} finds a missing or wrong object in the bucket" }
      # A backlog that is being uploaded changes the number of stored packs.
      - alert: WeirBucketUploadsStuck
        expr: weir_bucket_waiting_packs > 0 and changes(weir_bucket_stored_packs[5m]) == 0 and weir_bucket_read_only == 0
        for: 30m
        labels: { severity: ticket }
        annotations: { summary: "{{ $value }} packs of {{ $labels.instance }} do not reach the bucket" }
      # Ten times the default of bucket.tail_every.
      - alert: WeirBucketArchiveBehind
        expr: max(weir_bucket_safe_age_seconds) > 600
        for: 5m
        labels: { severity: page }
        annotations: { summary: "A restore from the bucket would lose the last {{ $value | humanizeDuration }}" }
      - alert: WeirKafkaGroupStuck
        expr: max by (group) (weir_kafka_group_waiting_seconds) > 600
        labels: { severity: ticket }
        annotations: { summary: "The Kafka group {{ $labels.group }} has a lag, and has not moved for {{ $value | humanizeDuration }}" }
      # The oldest unfinished event stays the same, and the group is not just working through a burst.
      - alert: WeirGroupStuck
        expr: max by (group) (deriv(weir_group_oldest_unfinished_seconds[5m]) > 0.9 and delta(weir_group_lag[5m]) >= 0)
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The group {{ $labels.group }} does not get past its oldest unfinished event"
          description: >-
            {{ range printf "max(weir_group_unfinished_events{group=%q})" $labels.group | query }}Unfinished: {{ .Value }}.{{ end }}
            {{ range printf "max(weir_group_waiting_events{group=%q})" $labels.group | query }}Waiting for redelivery: {{ .Value }}.{{ end }}
            {{ range printf "max(weir_group_blocked_events{group=%q})" $labels.group | query }}Blocked behind them: {{ .Value }}.{{ end }}
            The console at /ui/#groups/{{ $labels.group }} shows which events fail and why, and whether workers hold leases.
      # A node that is cut off or catching up has not seen the latest deliveries.
      - alert: WeirScheduledOverdue
        expr: max(weir_scheduled_overdue_seconds and weir_ready == 1) > 60
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "Delayed events are {{ $value | humanizeDuration }} overdue" }
      - alert: WeirTransactionOld
        expr: max(weir_transactions_oldest_age_seconds and weir_ready == 1) > 900
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "A Kafka transaction has not ended for {{ $value | humanizeDuration }}" }
      - alert: WeirMemberBehind
        expr: min_over_time(weir_member_lag_entries[5m]) > 1000
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.member }} lacks {{ $value }} log entries" }
      - alert: WeirLeaderChanges
        expr: max(increase(weir_raft_leader_changes_total[10m])) > 3
        labels: { severity: ticket }
        annotations: { summary: "The leader has changed {{ $value | humanize }} times in 10 minutes" }
      - alert: WeirRefusesWrites
        expr: sum by (instance) (increase(weir_http_requests_total{route="publish", status="5xx"}[5m])) > 10
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has refused {{ $value | humanize }} publishes in 5 minutes" }
      - alert: WeirRefusesConnections
        expr: increase(weir_http_connections_refused_total[5m]) > 0
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} has as many connections as it may" }
      - alert: WeirMemoryShort
        expr: weir_memory_bytes / weir_memory_bytes_max > 0.9
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of limits.memory" }
      - alert: WeirCertificateEnds
        expr: weir_tls_certificate_expires_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations: { summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}" }
      - alert: WeirMemberCertificateEnds
        expr: weir_tls_member_certificate_expires_seconds - time() < 14 * 86400
        labels: { severity: ticket }
        annotations: { summary: "The member certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}" }
      - alert: WeirKeyServerFails
        expr: weir_jwt_key_server_trouble == 1
        for: 10m
        labels: { severity: ticket }
        annotations: { summary: "{{ $labels.instance }} cannot fetch the keys of signed tokens; /readyz says why" }
      - alert: WeirClockWrong
        expr: abs(weir_clock_seconds - timestamp(weir_clock_seconds)) > 5
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off" }
      - alert: WeirClockJumped
        expr: weir_clock_jump_seconds > 0
        labels: { severity: page }
        annotations: { summary: "The clock of {{ $labels.instance }} has jumped ahead by {{ $value | humanizeDuration }}" }
      - alert: WeirLogTimeAhead
        expr: weir_log_time_ahead_seconds > 0
        for: 5m
        labels: { severity: ticket }
        annotations: { summary: "Log time is {{ $value | humanizeDuration }} ahead of the clock of {{ $labels.instance }}" }
      - alert: WeirUpgradeUnfinished
        expr: weir_cluster_level < weir_cluster_level_known
        for: 1d
        labels: { severity: ticket }
        annotations: { summary: "Older members hold the cluster back at feature level {{ $value }}" }
