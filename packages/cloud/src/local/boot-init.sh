# The server's process 1. The kernel kills the others when it exits. Status 78 means locked out.

mount -t tmpfs -o mode=755 run /run
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
# A container with a user namespace can mount /proc only if one is fully visible.
mkdir /run/proc && mount -t proc proc /run/proc
[ $# = 0 ] || for _ in $(seq 20); do
  env -i PATH="$PATH" HOME="$PWD" "$@" <join-token && break || [ $? != 78 ] || break
  sleep 3
done &
head -n 1 >/dev/null
exit
