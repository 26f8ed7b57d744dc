// Kernel names used in unit files, as of Linux 6.1 and systemd 252, plus a few later system calls.

function names(list: string): ReadonlySet<string> {
  return new Set(list.split(/\s+/));
}

/** The capability names in capabilities(7). */
export const CAPABILITIES: ReadonlySet<string> = names(
  `CAP_CHOWN CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_FOWNER CAP_FSETID CAP_KILL CAP_SETGID
   CAP_SETUID CAP_SETPCAP CAP_LINUX_IMMUTABLE CAP_NET_BIND_SERVICE CAP_NET_BROADCAST CAP_NET_ADMIN
   CAP_NET_RAW CAP_IPC_LOCK CAP_IPC_OWNER CAP_SYS_MODULE CAP_SYS_RAWIO CAP_SYS_CHROOT
   CAP_SYS_PTRACE CAP_SYS_PACCT CAP_SYS_ADMIN CAP_SYS_BOOT CAP_SYS_NICE CAP_SYS_RESOURCE
   CAP_SYS_TIME CAP_SYS_TTY_CONFIG CAP_MKNOD CAP_LEASE CAP_AUDIT_WRITE CAP_AUDIT_CONTROL
   CAP_SETFCAP CAP_MAC_OVERRIDE CAP_MAC_ADMIN CAP_SYSLOG CAP_WAKE_ALARM CAP_BLOCK_SUSPEND
   CAP_AUDIT_READ CAP_PERFMON CAP_BPF CAP_CHECKPOINT_RESTORE`,
);

/** address_families(7). */
export const ADDRESS_FAMILIES: ReadonlySet<string> = names(
  `AF_ALG AF_APPLETALK AF_ASH AF_ATMPVC AF_ATMSVC AF_AX25 AF_BLUETOOTH AF_BRIDGE AF_CAIF AF_CAN
   AF_DEC AF_ECONET AF_IB AF_IEEE802154 AF_INET AF_INET6 AF_IPX AF_IRDA AF_ISDN AF_IUCV AF_KCM
   AF_KEY AF_LLC AF_LOCAL AF_MCTP AF_MPLS AF_NETBEUI AF_NETLINK AF_NETROM AF_NFC AF_PACKET
   AF_PHONET AF_PPPOX AF_QIPCRTR AF_RDS AF_ROSE AF_RXRPC AF_SECURITY AF_SMC AF_SNA AF_TIPC AF_UNIX
   AF_UNSPEC AF_VSOCK AF_WANPIPE AF_X25 AF_XDP`,
);

/** The errno(3) names in numeric order. Two aliases fill the unused numbers. */
const ERROR_NAMES: ReadonlySet<string> = names(
  `EPERM ENOENT ESRCH EINTR EIO ENXIO E2BIG ENOEXEC EBADF ECHILD EAGAIN ENOMEM EACCES EFAULT
   ENOTBLK EBUSY EEXIST EXDEV ENODEV ENOTDIR EISDIR EINVAL ENFILE EMFILE ENOTTY ETXTBSY EFBIG
   ENOSPC ESPIPE EROFS EMLINK EPIPE EDOM ERANGE EDEADLK ENAMETOOLONG ENOLCK ENOSYS ENOTEMPTY ELOOP
   EWOULDBLOCK ENOMSG EIDRM ECHRNG EL2NSYNC EL3HLT EL3RST ELNRNG EUNATCH ENOCSI EL2HLT EBADE EBADR
   EXFULL ENOANO EBADRQC EBADSLT EDEADLOCK EBFONT ENOSTR ENODATA ETIME ENOSR ENONET ENOPKG EREMOTE
   ENOLINK EADV ESRMNT ECOMM EPROTO EMULTIHOP EDOTDOT EBADMSG EOVERFLOW ENOTUNIQ EBADFD EREMCHG
   ELIBACC ELIBBAD ELIBSCN ELIBMAX ELIBEXEC EILSEQ ERESTART ESTRPIPE EUSERS ENOTSOCK EDESTADDRREQ
   EMSGSIZE EPROTOTYPE ENOPROTOOPT EPROTONOSUPPORT ESOCKTNOSUPPORT EOPNOTSUPP EPFNOSUPPORT
   EAFNOSUPPORT EADDRINUSE EADDRNOTAVAIL ENETDOWN ENETUNREACH ENETRESET ECONNABORTED ECONNRESET
   ENOBUFS EISCONN ENOTCONN ESHUTDOWN ETOOMANYREFS ETIMEDOUT ECONNREFUSED EHOSTDOWN EHOSTUNREACH
   EALREADY EINPROGRESS ESTALE EUCLEAN ENOTNAM ENAVAIL EISNAM EREMOTEIO EDQUOT ENOMEDIUM
   EMEDIUMTYPE ECANCELED ENOKEY EKEYEXPIRED EKEYREVOKED EKEYREJECTED EOWNERDEAD ENOTRECOVERABLE
   ERFKILL EHWPOISON`,
);

/** Error numbers by name. */
export const ERROR_NUMBERS: ReadonlyMap<string, number> = new Map([
  ...[...ERROR_NAMES].map((name, index) => [name, index + 1] as const),
  ["EWOULDBLOCK", 11],
  ["EDEADLOCK", 35],
]);

/** Groups of system calls that systemd knows (`systemd-analyze syscall-filter`). */
export const SYSTEM_CALL_GROUPS: ReadonlySet<string> = names(
  `@default @aio @basic-io @chown @clock @cpu-emulation @debug @file-system @io-event @ipc
   @keyring @memlock @module @mount @network-io @obsolete @pkey @privileged @process @raw-io
   @reboot @resources @setuid @signal @swap @sync @system-service @timer @known`,
);

/** The system call names of all architectures; see syscalls(2). */
export const SYSTEM_CALLS: ReadonlySet<string> = names(
  `_llseek _newselect accept accept4 access acct add_key adjtimex alarm arc_gettls arc_settls
   arc_usr_cmpxchg arch_prctl arm_fadvise64_64 atomic_barrier atomic_cmpxchg_32 bind bpf brk
   cachectl cacheflush capget capset chdir chmod chown chown32 chroot clock_adjtime
   clock_adjtime64 clock_getres clock_getres_time64 clock_gettime clock_gettime64 clock_nanosleep
   clock_nanosleep_time64 clock_settime clock_settime64 clone clone3 close close_range connect
   copy_file_range creat delete_module dipc dup dup2 dup3 epoll_create epoll_create1 epoll_ctl
   epoll_ctl_old epoll_pwait epoll_pwait2 epoll_wait epoll_wait_old eventfd eventfd2
   exec_with_loader execv execve execveat exit exit_group faccessat faccessat2 fadvise64
   fadvise64_64 fallocate fanotify_init fanotify_mark fchdir fchmod fchmodat fchmodat2 fchown
   fchown32 fchownat fcntl fcntl64 fdatasync fgetxattr finit_module flistxattr flock fork
   fremovexattr fsconfig fsetxattr fsmount fsopen fspick fstat fstat64 fstatat64 fstatfs fstatfs64
   fsync ftruncate ftruncate64 futex futex_requeue futex_time64 futex_wait futex_waitv futex_wake
   futimesat get_mempolicy get_robust_list get_thread_area getcpu getcwd getdents getdents64
   getdomainname getdtablesize getegid getegid32 geteuid geteuid32 getgid getgid32 getgroups
   getgroups32 gethostname getitimer getpagesize getpeername getpgid getpgrp getpid getppid
   getpriority getrandom getresgid getresgid32 getresuid getresuid32 getrlimit getrusage getsid
   getsockname getsockopt gettid gettimeofday getuid getuid32 getxattr getxgid getxpid getxuid
   init_module inotify_add_watch inotify_init inotify_init1 inotify_rm_watch io_cancel io_destroy
   io_getevents io_pgetevents io_pgetevents_time64 io_setup io_submit io_uring_enter
   io_uring_register io_uring_setup ioctl ioperm iopl ioprio_get ioprio_set ipc kcmp kern_features
   kexec_file_load kexec_load keyctl kill landlock_add_rule landlock_create_ruleset
   landlock_restrict_self lchown lchown32 lgetxattr link linkat listen listxattr llistxattr
   lookup_dcookie lremovexattr lseek lsetxattr lstat lstat64 madvise map_shadow_stack mbind
   membarrier memfd_create memfd_secret memory_ordering migrate_pages mincore mkdir mkdirat mknod
   mknodat mlock mlock2 mlockall mmap mmap2 modify_ldt mount mount_setattr move_mount move_pages
   mprotect mq_getsetattr mq_notify mq_open mq_timedreceive mq_timedreceive_time64 mq_timedsend
   mq_timedsend_time64 mq_unlink mremap msgctl msgget msgrcv msgsnd msync multiplexer munlock
   munlockall munmap name_to_handle_at nanosleep newfstatat nice old_adjtimex oldfstat oldlstat
   oldolduname oldstat oldumount olduname open open_by_handle_at open_tree openat openat2
   or1k_atomic osf_fstat osf_fstatfs osf_fstatfs64 osf_getdirentries osf_getdomainname
   osf_getitimer osf_getrusage osf_getsysinfo osf_gettimeofday osf_lstat osf_mount
   osf_proplist_syscall osf_select osf_set_program_attributes osf_setitimer osf_setsysinfo
   osf_settimeofday osf_shmat osf_sigprocmask osf_sigstack osf_stat osf_statfs osf_statfs64
   osf_swapon osf_syscall osf_sysinfo osf_usleep_thread osf_utimes osf_utsname osf_wait4 pause
   pciconfig_iobase pciconfig_read pciconfig_write perf_event_open perfctr personality pidfd_getfd
   pidfd_open pidfd_send_signal pipe pipe2 pivot_root pkey_alloc pkey_free pkey_mprotect poll
   ppoll ppoll_time64 prctl pread64 preadv preadv2 prlimit64 process_madvise process_mrelease
   process_vm_readv process_vm_writev pselect6 pselect6_time64 ptrace pwrite64 pwritev pwritev2
   quotactl quotactl_fd read readahead readdir readlink readlinkat readv reboot recv recvfrom
   recvmmsg recvmmsg_time64 recvmsg remap_file_pages removexattr rename renameat renameat2
   request_key restart_syscall riscv_flush_icache riscv_hwprobe rmdir rseq rt_sigaction
   rt_sigpending rt_sigprocmask rt_sigqueueinfo rt_sigreturn rt_sigsuspend rt_sigtimedwait
   rt_sigtimedwait_time64 rt_tgsigqueueinfo rtas s390_guarded_storage s390_pci_mmio_read
   s390_pci_mmio_write s390_runtime_instr s390_sthyi sched_get_affinity sched_get_priority_max
   sched_get_priority_min sched_getaffinity sched_getattr sched_getparam sched_getscheduler
   sched_rr_get_interval sched_rr_get_interval_time64 sched_set_affinity sched_setaffinity
   sched_setattr sched_setparam sched_setscheduler sched_yield seccomp select semctl semget semop
   semtimedop semtimedop_time64 send sendfile sendfile64 sendmmsg sendmsg sendto set_mempolicy
   set_mempolicy_home_node set_robust_list set_thread_area set_tid_address setdomainname setfsgid
   setfsgid32 setfsuid setfsuid32 setgid setgid32 setgroups setgroups32 sethae sethostname
   setitimer setns setpgid setpgrp setpriority setregid setregid32 setresgid setresgid32 setresuid
   setresuid32 setreuid setreuid32 setrlimit setsid setsockopt settimeofday setuid setuid32
   setxattr sgetmask shmat shmctl shmdt shmget shutdown sigaction sigaltstack signal signalfd
   signalfd4 sigpending sigprocmask sigreturn sigsuspend socket socketcall socketpair splice
   spu_create spu_run ssetmask stat stat64 statfs statfs64 statx stime subpage_prot swapcontext
   swapoff swapon switch_endian symlink symlinkat sync sync_file_range sync_file_range2 syncfs
   sys_debug_setcontext syscall sysfs sysinfo syslog sysmips tee tgkill time timer_create
   timer_delete timer_getoverrun timer_gettime timer_gettime64 timer_settime timer_settime64
   timerfd timerfd_create timerfd_gettime timerfd_gettime64 timerfd_settime timerfd_settime64
   times tkill truncate truncate64 ugetrlimit umask umount umount2 uname unlink unlinkat unshare
   userfaultfd ustat utime utimensat utimensat_time64 utimes utrap_install vfork vhangup vm86
   vm86old vmsplice wait4 waitid waitpid write writev`,
);
