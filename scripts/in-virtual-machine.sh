#!/bin/sh
# Runs a shell command, here, on Debian's own kernel with systemd as PID 1:
#   scripts/in-virtual-machine.sh 'npx vitest run test/limits.integration.test.ts'
# Not every machine has a kernel with all controllers of cgroup v2. The virtual one sees this machine's files,
# and what it writes is gone with it. It has no network, one CPU unless GUEST_CPUS is set, and an empty disk,
# /dev/vda, or one for each size in GUEST_DISKS. Needs root on Debian 12, and installs the packages of install-vm-tools.sh.
set -eu
command=$1
cpus=${GUEST_CPUS:-1}
scripts=$(dirname "$0")
cache=$scripts/../.cache/debian-kernel

fail() { echo "$*" >&2; exit 1; }
[ "$(id -u)" = 0 ] || fail "the virtual machine is to read all of this machine's files: needs root"
sh "$scripts/install-vm-tools.sh"

sh "$scripts/unpack-debian-kernel.sh" >/dev/null

work=$(mktemp -d)
files=
trap 'rm -rf "$work"; [ -z "$files" ] || kill "$files" 2>/dev/null || :' EXIT
trap 'exit 130' INT TERM

# The first file system: what mounts this machine's files, with a layer in memory over them.
mkdir -p "$work/first/bin" "$work/first/modules"
cp /bin/busybox "$work/first/bin/"
for module in virtio_ring virtio virtio_pci_modern_dev virtio_pci_legacy_dev virtio_pci virtio_blk fuse virtiofs overlay autofs4; do
  find "$cache/lib/modules" -name "$module.ko" -exec cp {} "$work/first/modules/" \;
  echo $module >>"$work/first/modules/order"
done
cat >"$work/first/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir /proc /below /above /machine
mount -t proc proc /proc
for module in $(cat /modules/order); do insmod /modules/$module.ko; done
mount -t virtiofs -o ro host /below
mount -t tmpfs -o mode=755 above /above
mkdir /above/files /above/work
mount -t overlay -o lowerdir=/below,upperdir=/above/files,workdir=/above/work overlay /machine
cd /machine
# None of this machine's own services, nothing that tidies up, and no mark of a container.
rm -rf etc/systemd/system etc/fstab .dockerenv
mkdir etc/systemd/system
touch etc/.updated var/.updated
ln -s /dev/null etc/systemd/system/systemd-tmpfiles-setup.service
cp /command etc/command
cat >etc/systemd/system/command.service <<'UNIT'
[Unit]
Wants=dbus.service
After=dbus.service
[Service]
Type=oneshot
ExecStart=/bin/sh /etc/command
ExecStopPost=/bin/systemctl poweroff --force --force
UNIT
umount /proc
exec switch_root /machine /lib/systemd/systemd --unit=command.service
INIT
chmod +x "$work/first/init"
{
  export -p
  echo export IN_VIRTUAL_MACHINE=1
  printf 'cd "%s"\n' "$PWD"
  printf '{ (\n%s\n); echo $? >/dev/ttyS2; } 2>&1 </dev/null | cat >/dev/ttyS0\n' "$command"
} >"$work/first/command"
(cd "$work/first" && find . | busybox cpio -o -H newc) >"$work/first.cpio"

/usr/lib/qemu/virtiofsd --socket-path="$work/files" -o source=/ -o sandbox=chroot -o cache=always >"$work/files.log" 2>&1 &
files=$!
while [ ! -S "$work/files" ]; do
  kill -0 "$files" 2>/dev/null || fail "$(cat "$work/files.log")"
  sleep 0.1
done
drives=
for size in ${GUEST_DISKS:-512M}; do
  disk=$(mktemp "$work/disk.XXXXXX")
  truncate -s "$size" "$disk"
  drives="$drives -drive file=$disk,format=raw,if=virtio"
done
# A machine that is virtual itself may have a /dev/kvm that runs only kernels made for it.
if [ -w /dev/kvm ] && grep -qwE "vmx|svm" /proc/cpuinfo; then
  accelerator="-accel kvm"
elif [ "$cpus" = 1 ]; then
  # The guest's clock counts instructions, so that its own time limits hold on a busy host.
  accelerator="-accel tcg,tb-size=1024 -icount shift=1"
else
  # With that clock, the kernel hangs as it starts its second CPU.
  accelerator="-accel tcg,thread=multi,tb-size=1024"
fi
# Without the kernel's last two options, QEMU translates the code of every new process again.
qemu-system-x86_64 $accelerator -cpu qemu64 -smp "$cpus" -m 2G \
  -object memory-backend-memfd,id=memory,size=2G,share=on -numa node,memdev=memory \
  -chardev socket,id=files,path="$work/files" -device vhost-user-fs-pci,chardev=files,tag=host \
  $drives \
  -kernel "$cache"/boot/vmlinuz-* -initrd "$work/first.cpio" \
  -append "console=ttyS1 panic=-1 norandmaps mitigations=off" \
  -nodefaults -no-reboot -display none \
  -serial stdio -serial file:"$work/console" -serial file:"$work/status" </dev/null
[ -s "$work/status" ] || { cat "$work/console" >&2; fail "the virtual machine ended before the command did"; }
exit "$(tr -d '\r\n' <"$work/status")"
