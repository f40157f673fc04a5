#!/bin/sh
# Boots a systemd that sees nothing of the machine but its read-only files: boot.sh ROOT, as process 1 of new namespaces.
# ROOT/{bin,etc,opt,units} are the test's files. It runs no unit and no generator of the machine.
set -eu
root=$1

mount -t tmpfs tmpfs /run
mkdir /run/test /run/dev /run/sys /run/empty
cp -a "$root"/. /run/test
cp -an /etc/ld.so.* /etc/os-release /etc/alternatives /run/test/etc 2>/dev/null || true
mount --bind /run/test/etc /etc
mount --bind /run/test/opt /opt
mount --bind /run/test/bin /usr/local/bin
for folder in /tmp /var /home /root; do mount -t tmpfs -o mode=755 tmpfs $folder; done
mkdir -m 755 /var/lib
mkdir -m 1777 /var/tmp

mount -t tmpfs -o mode=755 tmpfs /run/dev
mkdir /run/dev/pts /run/dev/mqueue
mkdir -m 1777 /run/dev/shm
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /run/dev
mount --bind /run/dev /dev
mount -t devpts -o newinstance devpts /dev/pts
ln -s pts/ptmx /dev/ptmx

# After `ip netns exec`, /sys is this network's sysfs already, and the kernel refuses to mount it there again.
mount -t sysfs -o ro sysfs /run/sys
mount --bind /run/sys /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount --bind -o ro /proc/sys /proc/sys
mount -o remount,bind,ro /
mount --make-rshared /

exec setpriv --bounding-set=-sys_boot,-sys_module,-sys_time \
  env -i container=other SYSTEMD_UNIT_PATH=/run/test/units \
  SYSTEMD_GENERATOR_PATH=/run/empty SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/empty \
  /lib/systemd/systemd --system --unit=test.target
