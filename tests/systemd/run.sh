#!/usr/bin/env bash
# Boots a Debian machine without a network, in which guest.sh founds a cluster under systemd.
# Needs root, a built checkout on x86-64, and Debian's qemu-system-x86, debootstrap and e2fsprogs.
# The folder keeps the downloaded system for the next run, and the console's output.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
mkdir -p "${1:?usage: tests/systemd/run.sh FOLDER}"
cd "$1"

if [ ! -e debian/initrd.img ]; then
  debootstrap --variant=minbase --include=systemd-sysv,udev,dbus,sudo,libstdc++6,linux-image-cloud-amd64 bookworm debian
fi
install "$(command -v node)" "$here/guest.sh" debian/usr/local/bin/
cp -aT "$(dirname "$(realpath "$(command -v npx)")")/.." debian/usr/local/lib/npm
ln -sf ../lib/npm/bin/npx-cli.js debian/usr/local/bin/npx
echo db0 >debian/etc/hostname
echo "127.0.0.1 localhost db0" >debian/etc/hosts
for i in 0 1 2 3; do echo "127.0.1.$((i + 1)) db$i.test"; done >>debian/etc/hosts

rm -rf debian/srv/ann
mkdir debian/srv/ann
# The steps that need no systemd run here, because the emulated processor is slow.
(
  node "$here/../../bin/destiny.mjs" create debian/srv/ann/tenders
  cd debian/srv/ann/tenders
  npm install --omit=dev --no-audit --no-fund
  for i in 3 2 1 0; do
    rm -rf keys
    npx destiny keys --founding --organisation "org$i" --host "db$i.test" --dir "../org$i" --base-port "71${i}0"
    cp keys/*.card.json .
  done
  npx destiny assemble org{0,1,2,3}.card.json --program service/tenders.ts --dir cluster
  for i in 1 2 3; do npx destiny accept cluster/genesis.json --config "../org$i" --program service/tenders.ts >/dev/null; done
  cp cluster/client.json keys/
  npx destiny key new ann.key >ann.id
)

cat >debian/etc/systemd/system/guest.service <<'UNIT'
[Unit]
After=multi-user.target
FailureAction=poweroff
[Service]
ExecStart=/usr/local/bin/guest.sh
StandardOutput=tty
UNIT

trap 'rm -f disk.img' EXIT
mkfs.ext4 -q -F -d debian disk.img 8G
timeout --foreground 7200 qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 2 -m 4G -nic none -nographic \
  -drive file=disk.img,format=raw,if=virtio -kernel debian/vmlinuz -initrd debian/initrd.img \
  -append "root=/dev/vda rw quiet mitigations=off console=ttyS0 systemd.wants=guest.service systemd.mask=serial-getty@ttyS0.service" \
  </dev/null | tee console.log
grep -q "All three boots have passed" console.log
