#!/usr/bin/perl
# Packs or extracts a tar archive inside a container. It first takes the container's root directory
# and user namespace, so the kernel resolves every link as it would for the container's root user.
# No other program can be executed after that, and perl-base has no tar module.
#
# Arguments: CALLS PID pack PATH [follow], or CALLS PID unpack PATH [rename]. CALLS is
# `name=number,...`. The archive passes through standard output or input.
use strict;
## no critic (RequireUseWarnings) - loading the module would slow each start

my ($calls, $pid, $action, $path, $option) = @ARGV;
my %call = split /[=,]/, $calls;

my ($BLOCK, $CHUNK, $EXTENSION_MAX) = (512, 1 << 18, 1 << 20);
my ($O_WRONLY, $O_CREAT, $O_EXCL, $O_NONBLOCK) = (1, 0100, 0200, 04000);
my ($AT_FDCWD, $AT_SYMLINK_NOFOLLOW, $ENOENT) = (-100, 0x100, 2);
my $HEADER = 'a100 a8 a8 a8 a12 a12 a8 a1 a100 a8 x80 a155 x12';

# The file that is being written. It gets its name only once it is complete.
my $partial;
# The part of the archive that is not written yet.
my $pending = '';
# The container's mount points: for each last name, the directories that have one with that name.
my %mounted_in;
$SIG{TERM} = sub { die "the copy was interrupted\n" };

eval {
  enter();
  $action eq 'pack' ? pack_path() : unpack_archive();
  1;
} or do {
  my $reason = $@;
  unlink $partial if defined $partial;
  syswrite STDERR, $reason;
  exit($reason =~ /^no such / ? 2 : 1);
};

sub call {
  my ($name, @arguments) = @_;
  return syscall $call{$name}, @arguments;
}

sub enter {
  my $is_own = sub { (stat "ns/$_[0]")[1] == (stat "/proc/self/ns/$_[0]")[1] };
  my $users;
  chdir "/proc/$pid" and open($users, '<', 'ns/user') or die "the container has exited\n";
  die "the process is not in a container\n" if $is_own->('pid') || $is_own->('mnt');
  my $has_users = !$is_own->('user');
  read_mount_points() if $action eq 'unpack';
  chroot 'root' and chdir '/' or die "cannot enter the container: $!\n";
  return unless $has_users;
  call('setns', fileno $users, 0) == 0 && call('setgroups', 0, 0) == 0
    && call('setresgid', 0, 0, 0) == 0 && call('setresuid', 0, 0, 0) == 0
    or die "cannot enter the container's user namespace: $!\n";
}

sub read_mount_points {
  open(my $table, '<', 'mountinfo') or die "the container has exited\n";
  while (my $line = <$table>) {
    my $point = (split / /, $line)[4];
    $point =~ s/\\([0-7]{3})/chr oct $1/ge;
    my ($directory, $name) = $point =~ m{\A(.*/)([^/]+)\z}s or next;
    push @{ $mounted_in{$name} }, $directory;
  }
}

# Checks whether a path in the directory $above is a mount point, also if links lead to it.
sub is_mount_point {
  my ($to, $above) = @_;
  my $directories = $mounted_in{ substr $to, length $above } or return 0;
  my $identity = join ' ', (stat $above)[0, 1];
  return scalar grep { join(' ', (stat $_)[0, 1]) eq $identity } @$directories;
}

sub write_all {
  my ($file, $data, $name) = @_;
  for (my $done = 0; $done < length $data;) {
    $done += syswrite($file, $data, length($data) - $done, $done) // die "cannot write $name: $!\n";
  }
}

sub padding { return -$_[0] % $BLOCK }

# ---- packing ----------------------------------------------------------------------------------

# Small pieces share a write, because the daemon forwards each write by itself.
sub emit {
  my ($data) = @_;
  flush() if length($pending) + length($data) > $CHUNK;
  if (length $data < $CHUNK) { $pending .= $data }
  else { write_all(\*STDOUT, $data, 'the archive') }
}

sub flush {
  write_all(\*STDOUT, $pending, 'the archive');
  $pending = '';
}

# The top entry has the path's last name, or `.` for the content of a directory.
sub pack_path {
  my ($name) = $path =~ m{([^/]*)/*\z};
  $name = '.' if $name eq '' || $name eq '..';
  my $source = $option eq 'follow' ? followed($path) : $path;
  lstat $source or die $! == $ENOENT ? "no such file or directory: $path\n" : "cannot read $path: $!\n";
  pack_entry($source, $name, {});
  emit("\0" x (2 * $BLOCK));
  flush();
}

sub pack_entry {
  my ($from, $name, $linked) = @_;
  # A running container may delete files meanwhile.
  my @stat = lstat $from or return $! == $ENOENT || die "cannot read $from: $!\n";
  if (-l _) { emit_header($name, '2', \@stat, 0, readlink $from) }
  elsif (-p _) { emit_header($name, '6', \@stat) }
  elsif (-f _) {
    my $first = $stat[3] > 1 ? ($linked->{"@stat[0, 1]"} //= $name) : $name;
    $first eq $name ? pack_file($from, $name) : emit_header($name, '1', \@stat, 0, $first);
  } elsif (-d _) {
    emit_header("$name/", '5', \@stat);
    return if $name =~ m{/} && $from =~ m{^[/.]*/(proc|sys|dev)\z};
    opendir(my $directory, $from) or die "cannot read $from: $!\n";
    my @children = sort grep { $_ ne '.' && $_ ne '..' } readdir $directory;
    closedir $directory;
    pack_entry("$from/$_", "$name/$_", $linked) for @children;
  }
}

sub pack_file {
  my ($from, $name) = @_;
  sysopen(my $file, $from, $O_NONBLOCK) or return $! == $ENOENT || die "cannot read $from: $!\n";
  my @stat = stat $file;
  emit_header($name, '0', \@stat, $stat[7]);
  for (my $left = $stat[7]; $left > 0;) {
    $left -= sysread($file, my $data, $left < $CHUNK ? $left : $CHUNK)
      || die "cannot read $from: it changed while it was being read\n";
    emit($data);
  }
  emit("\0" x padding($stat[7]));
}

sub emit_header {
  my ($name, $type, $stat, $size, $target) = @_;
  my %field = (uid => $stat->[4], gid => $stat->[5], size => $size // 0, mtime => $stat->[9]);
  my %record;
  $record{path} = $name if length $name > 100;
  $record{linkpath} = $target if length $target > 100;
  for (keys %field) {
    next if $field{$_} >= 0 && $field{$_} < 8 ** (/id/ ? 7 : 11);
    ($record{$_}, $field{$_}) = ($field{$_}, 0);
  }
  if (%record) {
    my $text = join '', map { pax_record($_, $record{$_}) } sort keys %record;
    emit(header('pax', 'x', 0644, 0, 0, length $text, 0, '') . $text . "\0" x padding(length $text));
  }
  emit(header($name, $type, $stat->[2] & 07777, @field{qw(uid gid size mtime)}, $target));
}

# A record's length includes its own digits.
sub pax_record {
  my $text = " $_[0]=$_[1]\n";
  my $length = length $text;
  $length++ while length($length . $text) > $length;
  return $length . $text;
}

sub header {
  my ($name, $type, $mode, $uid, $gid, $size, $mtime, $target) = @_;
  my @numbers = ((map { sprintf '%07o', $_ } $mode, $uid, $gid), map { sprintf '%011o', $_ } $size, $mtime);
  my $block = pack $HEADER, $name, @numbers, ' ' x 8, $type, $target, "ustar\x0000", '';
  substr($block, 148, 7) = sprintf "%06o\0", unpack '%32C*', $block;
  return $block;
}

sub followed {
  my ($link) = @_;
  for (1 .. 40) {
    my $target = readlink $link // return $link;
    $link = $target =~ m{^/} ? $target : ($link =~ s{[^/]*\z}{}r) . $target;
  }
  die "too many levels of symbolic links: $path\n";
}

# ---- extracting -------------------------------------------------------------------------------

sub take {
  my ($length) = @_;
  my $data = '';
  while (length $data < $length) {
    sysread(STDIN, $data, $length - length $data, length $data) or die "the archive is incomplete\n";
  }
  return $data;
}

sub number {
  my ($field) = @_;
  return unpack 'Q>', substr("\0" x 8 . substr($field, 1), -8) if ord($field) & 0x80;
  return oct($field =~ tr/0-7//cdr);
}

# Reads a ustar, PAX or GNU header. Returns nothing at the end of the archive.
sub next_entry {
  my %record;
  while ((my $block = take($BLOCK)) =~ /[^\0]/) {
    my ($name, $mode, $uid, $gid, $size, $mtime, $sum, $type, $target, $magic, $prefix) = unpack $HEADER, $block;
    substr($block, 148, 8) = ' ' x 8;
    die "the input is not an uncompressed tar archive\n" if number($sum) != unpack '%32C*', $block;
    s/\0.*//s for $name, $target, $prefix;
    $size = number($size);
    if ($type !~ /[xgLK]/) {
      $name = "$prefix/$name" if $prefix ne '' && $magic =~ /^ustar\0/;
      die "cannot extract $name: it is a sparse file\n" if $type eq 'S' || grep { /^GNU\.sparse/ } keys %record;
      return {
        path => $name, linkpath => $target, uid => number($uid), gid => number($gid), size => $size,
        mtime => number($mtime), %record, mode => number($mode) & 07777, type => $type =~ tr/\0007/00/r,
      };
    }
    die "the archive has an extended header of more than 1 MiB\n" if $size > $EXTENSION_MAX;
    my $text = substr take($size + padding($size)), 0, $size;
    $record{ $type eq 'L' ? 'path' : 'linkpath' } = $text =~ s/\0.*//sr if $type =~ /[LK]/;
    while ($type eq 'x' && $text =~ /^([1-9]\d*) /) {
      my ($key, $value) = substr($text, 0, $1, '') =~ /^\d+ ([^=]+)=(.*)\n\z/s or last;
      $record{$key} = $value if $key =~ /^(path|linkpath|[ug]id|size|mtime|GNU\.sparse.*)\z/;
    }
  }
  return;
}

# Into an existing directory, entries keep their names. With `rename`, any other path becomes the
# archive's top entry, as with cp(1).
sub unpack_archive {
  my $is_inside = -d $path;
  die "no such directory: $path\n" unless $is_inside || $option eq 'rename';
  my $top = $is_inside ? $path : followed($path =~ s{/+\z}{}r);
  my $parent = $top =~ s{[^/]*\z}{}r;
  die "no such directory: $parent\n" unless $is_inside || -d $parent;
  my $place = sub {
    my @names = grep { $_ ne '' } split m{/}, $_[0];
    die "cannot extract $_[0]: it leads out of the destination\n" if grep { $_ eq '..' } @names;
    shift @names unless $is_inside;
    return join '/', $top, grep { $_ ne '.' } @names;
  };
  my (@directories, %file_systems);
  while (my $entry = next_entry()) {
    my $to = $place->($entry->{path});
    my $is_directory = $entry->{type} eq '5';
    if ($to eq $top) {
      next if $is_inside;
      die "cannot copy a directory to the file $path\n" if $is_directory && -e $top;
      die "no such directory: $path\n" if !$is_directory && $path =~ m{/\z};
    }
    my $above = $to =~ s{[^/]*\z}{}r;
    make_parents($above);
    open($file_systems{ (stat $above)[0] }, '<', $above) unless $file_systems{ (stat $above)[0] };
    if ($is_directory) {
      lstat $to and !-d _ and die "cannot replace $to with a directory\n";
      -d $to or mkdir $to, 0700 or die "cannot create $to: $!\n";
      push @directories, [$to, $entry];
    } else {
      extract($entry, $to, $above, $entry->{type} eq '1' && $place->($entry->{linkpath}));
    }
  }
  set_attributes(@$_) for reverse @directories;
  call('syncfs', fileno $_) == 0 or die "cannot sync $path: $!\n" for values %file_systems;
  1 while sysread(STDIN, my $rest, $CHUNK);
}

sub make_parents {
  my ($directory) = @_;
  return if -d $directory;
  make_parents($directory =~ s{[^/]*/*\z}{}r);
  mkdir $directory, 0755 or die "cannot create $directory: $!\n";
}

sub extract {
  my ($entry, $to, $above, $original) = @_;
  my ($type, $size) = @$entry{qw(type size)};
  lstat $to and -d _ and die "cannot replace the directory $to with a file\n";
  # From outside the container's mount namespace, the rename would succeed and detach the mount.
  die "cannot replace $to: it is a mounted file; edit its source instead\n" if is_mount_point($to, $above);
  $partial = sprintf '%s.flotilla-cp-%08x', $above, rand 2**32;
  if ($type eq '0') {
    sysopen(my $file, $partial, $O_WRONLY | $O_CREAT | $O_EXCL, 0600) or die "cannot create $to: $!\n";
    for (my $left = $size; $left > 0; $left -= $CHUNK) {
      write_all($file, take($left < $CHUNK ? $left : $CHUNK), $to);
    }
    take(padding($size));
    close $file or die "cannot write $to: $!\n";
  } else {
    $type eq '1' ? link($original, $partial)
      : $type eq '2' ? symlink($entry->{linkpath}, $partial)
      : $type eq '6' ? call('mknodat', $AT_FDCWD, $partial, 010600, 0) == 0
      : die "cannot create $to: device files are not supported\n"
      or die "cannot create $to: $!\n";
  }
  set_attributes($partial, $entry) if $type ne '1';
  rename $partial, $to or die "cannot replace $to: $!\n";
  # Renaming one name of a file to another does nothing.
  unlink $partial if $type eq '1';
  undef $partial;
}

# An owner that the container's user namespace lacks leaves the file to its root.
sub set_attributes {
  my ($to, $entry) = @_;
  my $is_owned = call('fchownat', $AT_FDCWD, $to, $entry->{uid} + 0, $entry->{gid} + 0, $AT_SYMLINK_NOFOLLOW) == 0;
  return if $entry->{type} eq '2';
  chmod($entry->{mode} & ($is_owned ? 07777 : 01777), $to) && utime($entry->{mtime}, $entry->{mtime}, $to)
    or die "cannot set the mode and time of $to: $!\n";
}
