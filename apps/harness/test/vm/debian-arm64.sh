#!/bin/sh
# Unpacks Debian for arm64 into a new directory. The packages' scripts would take long in an emulator,
# so this does the little of their work that a server needs.
#   debian-arm64.sh DIRECTORY SUITE PACKAGE,PACKAGE
set -eu
umask 022
mirror=$(sh "$(dirname "$0")/../../../../scripts/debian-mirror.sh")
unshare --mount mmdebstrap --quiet --mode=root --variant=extract --architectures=arm64 \
  --include="?essential" --include="systemd-sysv,udev,kmod,busybox-static,$3" \
  --aptopt='Acquire::Check-Valid-Until "false"' "$2" "$1.partial" "deb $mirror $2 main"
cd "$1.partial"
for name in passwd group; do sed 's/:\*:/:x:/' usr/share/base-passwd/$name.master >etc/$name; done
touch etc/shadow etc/gshadow etc/.updated var/.updated
echo root:*:1:::::: >etc/shadow
# An older systemd does not know the type `u!`.
sed 's/^u!/u/' usr/lib/sysusers.d/*.conf | systemd-sysusers --root="$PWD" - 2>/dev/null
for type in auth account password session; do echo "$type required pam_permit.so" >etc/pam.d/common-$type; done
cp etc/pam.d/common-session etc/pam.d/common-session-noninteractive
cp usr/share/openssh/sshd_config etc/ssh
ssh-keygen -q -t ed25519 -N '' -f etc/ssh/ssh_host_ed25519_key
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
mkdir -p etc/systemd/network etc/network/interfaces.d
printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n' >etc/systemd/network/eth0.network
mkdir -p etc/systemd/system/multi-user.target.wants
ln -s /usr/lib/systemd/system/ssh.service /usr/lib/systemd/system/systemd-networkd.service \
  etc/systemd/system/multi-user.target.wants

# The first file system only loads the drivers of the disk.
version=$(ls usr/lib/modules)
depmod -b "$PWD" "$version"
mkdir -p first/dev first/root
cp usr/bin/busybox first
{
  echo '#!/busybox sh'
  modprobe -d "$PWD" -S "$version" -a --show-depends virtio_pci virtio_blk ext4 | while read -r verb file _; do
    name=$(basename "$file" .xz)
    [ "$verb" != insmod ] || [ -e "first/$name" ] || { xzcat -f "$file" >"first/$name"; echo "/busybox insmod /$name"; }
  done
  echo '/busybox mount -t devtmpfs dev /dev && /busybox mount -t ext4 /dev/vda /root'
  echo 'exec /busybox switch_root /root /sbin/init'
} >first/init
chmod +x first/init
(cd first && find . | busybox cpio -o -H newc) >initrd.img
rm -r first
ln -s "boot/vmlinuz-$version" vmlinuz
mv "$1.partial" "$1"
