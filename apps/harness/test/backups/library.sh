#!/bin/bash
# Backs up a running service's photo library twice, restores it, and compares. It runs in a project whose service
# mounts LIBRARY, with backups configured. Observations are printed as `@ NAME => VALUE`.
#   library.sh LIBRARY PHOTOS DAEMON-PID [SECONDS-AT-REST]
set -eu
library=$1 photos=$2 daemon=$3 rest=${4:-3}
PHOTO_BYTES=4000000
ALBUM_PHOTOS=25

# The albums repeat the first, so that restic has little to encrypt in an emulator. Each photo is a file of its own.
fill() (
  cd "$library" && mkdir album-0
  head -c $((ALBUM_PHOTOS * PHOTO_BYTES)) /dev/urandom | split -d -b $PHOTO_BYTES - album-0/photo-
  for ((album = 1; album < photos / ALBUM_PHOTOS; album++)); do cp -r --reflink=never album-0 album-$album; done
  head -c 8192 /dev/zero | tee mapped >mapped-briefly
  ln album-0/photo-00 favourite
  chown 70:71 album-0/photo-01
)

change() (
  cd "$library" && mkdir new
  head -c $((5 * PHOTO_BYTES)) /dev/urandom | split -d -b $PHOTO_BYTES - new/photo-
  rm album-1/photo-02
  modified=$(stat -c %y album-1/photo-03)
  echo retouched 1<>album-1/photo-03
  touch -d "$modified" album-1/photo-03
  echo | write_mapped mapped-briefly >/dev/null
)

# Maps a file. For each line of input, it reads the first page, writes to it, and prints a line.
write_mapped() {
  perl -e 'my ($mmap, $read, $write) = `uname -m` =~ /aarch64/ ? (222, 63, 64) : (9, 0, 1);
    open F, "+<", $ARGV[0] or die $!; open R, "/dev/urandom"; pipe P, Q; $| = 1;
    my $page = syscall $mmap, 0, 4096, 3, 1, fileno F, 0;
    while (<STDIN>) {
      syscall($write, fileno Q, $page, 1) == 1 && syscall($read, fileno R, $page, 16) == 16 or die $!;
      print "written\n";
    }' "$1"
}

read_bytes() { sed -n 's/^rchar: //p' "/proc/$daemon/io"; }

back_up() {
  local before=$(read_bytes) start=$SECONDS
  flotilla backup run >output 2>&1 || { cat output; return 1; }
  grep -v 'MiB read' output
  echo "@ $1 backup, seconds => $((SECONDS - start))"
  echo "@ $1 backup, seconds frozen => $(sed -n 's/.*paused .* for \(.*\) s$/\1/p' output)"
  echo "@ $1 backup, MB read => $((($(read_bytes) - before) / 1000000))"
}

# A copy keeps the times of directories only to the microsecond.
describe() (
  cd "$1" && find . -type d -printf '%p %m %U:%G %.17T@\n' -o -printf '%p %y %m %U:%G %n %s %T@\n' | sort
)

fill
echo "@ MB => $(du -s --apparent-size --block-size=MB "$library" | tr -dc '0-9\t' | cut -f1)"
coproc mapper { write_mapped "$library/mapped"; }
write_to_mapping() { echo >&"${mapper[1]}" && read -r <&"${mapper[0]}"; }
write_to_mapping
sleep "$rest"
back_up first

write_to_mapping
change
back_up second
describe "$library" >expected
exec {mapper[1]}>&-
wait

flotilla compose stop --timeout 0
mv "$library" "$library.original"
flotilla backup restore "$library"
echo "@ differences in content => $(diff -rq "$library.original" "$library" 2>&1 | head | xargs -d '\n')"
echo "@ differences in metadata => $(describe "$library" | diff expected - | head | xargs -d '\n')"
