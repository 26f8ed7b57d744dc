# The cgroups of a sandbox. The helper creates them together with the sandbox's first process, because each round trip
# to the daemon costs two context switches.
package Cgroup;
use strict;
use warnings;
use Errno qw(EBUSY EEXIST ENOENT);
use Fcntl qw(O_DIRECTORY O_RDONLY);
use POSIX ();
use System;
use parent 'Exporter';

our @EXPORT = qw(give_cgroup join_cgroup make_cgroups remove_cgroups);

# Creates the tracking cgroup, the accounting cgroup (or '') and the limits. Each limit has five values: NAME,
# DIRECTORY, FILE, CONTENT, and the cgroup that the sandbox must join for it to apply. Returns the cgroup.procs files
# to join and the names of the limits that cannot be enforced. Dies if there is no tracking cgroup.
sub make_cgroups {
  my ($track, $accounting, @limits) = @_;
  make_path($track) or die "$track: $!\n";
  my @joined = ($track, grep { $_ ne '' && make_path($_) } $accounting);
  offer('memory', above($accounting));
  my (@names, %holds, %leaks);
  while (my ($name, $directory, $file, $content, $join) = splice @limits, 0, 5) {
    push @names, $name unless exists $holds{$name};
    $holds{$name} //= 0;
    if (make_path($join) && set_limit($directory, $file, $content)) {
      $holds{$name} = 1;
      push @joined, $join;
    } elsif ($file eq 'program') {
      # A filter needs all its parts: ingress and egress, for each address family.
      $leaks{$name} = 1;
    }
  }
  my %seen;
  return ([map { "$_/cgroup.procs" } grep { !$seen{$_}++ } @joined], [grep { !$holds{$_} || $leaks{$_} } @names]);
}

# Files of the runtime's own cgroups whose value is the sum of their children's.
my %summed;

sub set_limit {
  my ($directory, $file, $content) = @_;
  return attach_program($directory, split / /, $content) if $file eq 'program';
  return offer($content, above($directory)) if $file eq 'controller';
  if ($content eq 'sum') { $summed{"$directory/$file"} = 1; return sum_up("$directory/$file") }
  my ($controller) = $file =~ /^(\w+)/;
  return (-e "$directory/$file" || offer($controller, above($directory))) && spew("$directory/$file", $content);
}

sub sum_up {
  my ($path) = @_;
  my ($directory, $file) = $path =~ m{^(.*)/(.*)};
  opendir(my $handle, $directory) or return 0;
  my ($sum, $infinity) = (0, 9**9**9);
  for (grep { !/^\./ } readdir $handle) {
    my $value = slurp("$directory/$_/$file") // next;
    $sum += $value =~ /^max/ ? $infinity : $value;
  }
  delete $summed{$path} unless $sum;
  return spew($path, $sum == $infinity ? 'max' : $sum);
}

sub above { return $_[0] =~ s{/[^/]*$}{}r }

# Enables a v2 controller for a directory's children, and so in all its ancestors. This is repeated each time, because
# slices are created and removed. The ancestors of a delegated subtree may refuse, since it is enabled there already.
# Returns false for v1.
sub offer {
  my ($controller, $directory) = @_;
  my $control = "$directory/cgroup.subtree_control";
  my $offered = slurp($control) // return 0;
  return 1 if $offered =~ /\b$controller\b/;
  # Some controllers can be enabled in a cgroup with processes, but then its children can have none. Only the root
  # cgroup, which has no type, is exempt.
  return 0 if -e "$directory/cgroup.type" && slurp("$directory/cgroup.procs");
  offer($controller, above($directory));
  return spew($control, "+$controller");
}

sub make_path {
  my ($path) = @_;
  return 1 if mkdir($path) || $! == EEXIST;
  return 0 unless $! == ENOENT && $path =~ m{^(.+)/};
  return make_path($1) && (mkdir($path) || $! == EEXIST);
}

# Attaches an eBPF program, given in hexadecimal, to a cgroup and its descendants. Replaces an existing one, as on a
# slice. See bpf(2); the numbers are from linux/bpf.h.
sub attach_program {
  my ($directory, $type, $place, $digits) = @_;
  my ($load, $attach, $by_id, $query) = (5, 8, 13, 16);
  my ($allow_multi, $replace) = (2, 4);
  sysopen(my $cgroup, $directory, O_RDONLY | O_DIRECTORY) or return 0;
  my ($program, $license) = (pack('H*', $digits), 'Apache-2.0');
  my $loaded = bpf($load, pack 'L2 P P x44 L x56', $type, length($program) / 8, $program, $license, $place);
  return 0 if $loaded < 0;
  my $ids = pack 'L', 0;
  my $there = bpf($query, pack 'L4 P L x4', fileno $cgroup, $place, 0, 0, $ids, 1) == 0 && unpack 'L', $ids;
  my $old = $there ? bpf($by_id, pack 'L3', $there, 0, 0) : -1;
  my $flags = $old < 0 ? $allow_multi : $allow_multi | $replace;
  my $done = bpf($attach, pack 'L5', fileno $cgroup, $loaded, $place, $flags, $old < 0 ? 0 : $old) == 0;
  POSIX::close($_) for $loaded, $old < 0 ? () : $old;
  return $done;
}

sub bpf {
  my ($command, $attributes) = @_;
  return syscall $SYS->{bpf}, $command, $attributes, length $attributes;
}

# Moves this process into the cgroup of a cgroup.procs file. If the service has enabled controllers for its own child
# cgroups, the cgroup accepts no more processes, so later ones join a sibling of those children.
sub join_cgroup {
  my ($procs) = @_;
  return 1 if spew($procs, '0');
  return 0 unless $! == EBUSY;
  my $beside = $procs =~ s{cgroup\.procs$}{_control}r;
  return make_path($beside) && spew("$beside/cgroup.procs", '0');
}

# As systemd does for Delegate=: the owner of these files can create child cgroups, but not change these limits.
sub give_cgroup {
  my ($directory, $uid, $gid) = @_;
  my @files = qw(cgroup.procs cgroup.subtree_control cgroup.threads memory.oom.group memory.reclaim);
  return chown $uid, $gid // -1, $directory, grep { -e } map { "$directory/$_" } @files;
}

# Removes the cgroups and any parent slices that become empty. False while the kernel is still releasing their
# processes.
sub remove_cgroups {
  my (@directories) = @_;
  for my $directory (@directories) {
    remove_tree($directory) or return 0;
    while ($directory =~ s{/[^/]+$}{} && $directory =~ /\.slice$/) { rmdir $directory or last }
  }
  # The innermost first.
  sum_up($_) for sort { length $b <=> length $a } keys %summed;
  return 1;
}

sub remove_tree {
  my ($directory) = @_;
  return 1 if rmdir $directory or $! == ENOENT;
  opendir(my $handle, $directory) or return 0;
  my @below = grep { !/^\./ && -d "$directory/$_" } readdir $handle;
  remove_tree("$directory/$_") or return 0 for @below;
  return @below && rmdir $directory;
}

1;
