#!/usr/bin/env bash
# Runs at each boot of the machine of run.sh. The first organisation follows docs/founding.md.
# The other three replicas share its machine, and use a copy of its unit.
set -Eeuo pipefail
trap 'echo "Failed: $BASH_COMMAND"; journalctl --no-pager -n 60 -u "destiny*"' ERR
cd /srv/ann/tenders
program=service/tenders.ts
backups=/var/lib/destiny-exports

destiny() { sudo -u ann node_modules/.bin/destiny "$@"; }
property() { systemctl show --value --property "$2" "$1"; }
call() { destiny call "$@" --key ann.key --certificate ann.cert --dir keys --deadline 600; }
open_tender() { call open "{\"title\": \"$1\", \"minutes\": 600}"; }
is_ready() { (exec 3<>"/dev/tcp/db$1.test/71${1}3" && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && grep -q "^HTTP/1.1 200" <&3) 2>/dev/null; }
all_work() { is_ready 0 && is_ready 1 && is_ready 2 && is_ready 3; }
has_backup() { compgen -G "$backups/*.export"; }
has_restarted() { [ "$(property destiny@replica NRestarts)" = 1 ]; }

wait_for() {
  local deadline=$((SECONDS + 900))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ]
    sleep 5
  done
}

install_replicas() {
  useradd ann
  chown -R ann: /srv/ann
  node_modules/.bin/destiny install --config ../org0 --genesis cluster/genesis.json --program $program
  cp /etc/systemd/system/destiny@{replica,}.service
  for i in 1 2 3; do
    mv "../org$i" /var/lib/destiny/
    chown -R destiny: "/var/lib/destiny/org$i"
    systemctl enable --now "destiny@org$i"
  done
  wait_for all_work
  destiny users certify ann --for ann.id --role buyer --valid 7d --out ann.cert --dir keys
}

boot_1() {
  install_replicas
  open_tender "before the reboot"

  echo "== A reload keeps the process, and systemd restarts a killed replica"
  local pid
  pid=$(property destiny@replica MainPID)
  systemctl reload destiny@replica
  open_tender "after the reload"
  kill -KILL "$pid"
  wait_for has_restarted
  wait_for all_work
  systemctl reboot
}

boot_2() {
  journalctl --no-pager --boot -1 -u destiny@replica | tail -n 8 | tee /dev/stderr | grep "Deactivated successfully"
  wait_for all_work
  call newest {} | grep "before the reboot"

  echo "== The timer makes up for a missed backup"
  systemctl is-active destiny-export.timer
  systemctl stop destiny-export.timer
  touch -d "2 days ago" /var/lib/systemd/timers/stamp-destiny-export.timer
  systemctl start destiny-export.timer
  wait_for has_backup
  node_modules/.bin/destiny verify $backups/*.export --dir cluster

  echo "== The machine is reset just after a call, without writing its caches"
  sync
  open_tender "before the reset"
  echo b >/proc/sysrq-trigger
}

boot_3() {
  wait_for all_work
  call newest {} | grep "before the reset"

  echo "== A second installation restarts the replica"
  node_modules/.bin/destiny install --program $program
  wait_for all_work
  open_tender "at the end"
  journalctl --no-pager --boot -u destiny@replica
  echo "All three boots have passed."
  systemctl poweroff
}

echo >>/var/lib/boots
"boot_$(wc -l </var/lib/boots)"
