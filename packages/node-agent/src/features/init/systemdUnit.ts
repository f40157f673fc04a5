/** The text of deploy/systemd/coterie.service, which the program does not ship. A test keeps the two equal. */
export const systemdUnit: string = `# The Coterie agent. docs/operators/agents.md has the steps to install it; make changes with \`systemctl edit coterie\`.
[Unit]
Description=Coterie agent
Wants=network-online.target
After=network-online.target
# The agent stops before its engine, so that it can hand leadership over. It does not need the engine to run.
After=etcd.service nats-server.service redis-server.service rqlite.service rqlited.service valkey-server.service
# A port or a disk that is not there yet is tried again for as long as it takes.
StartLimitIntervalSec=0

[Service]
Type=exec
User=coterie
# The executable is looked up in /usr/local/bin and /usr/bin.
ExecStart=/usr/bin/env coterie agent -c /etc/coterie/coterie.yaml
# The agent applies all of the changed file, or none of it. \`coterie status\` says why it refused.
ExecReload=/usr/bin/env kill -HUP $MAINPID
SyslogIdentifier=coterie
StateDirectory=coterie
StateDirectoryMode=0700
UMask=0077

Restart=on-failure
RestartSec=2s
# A wrong flag, a wrong configuration, no \`coterie\` on PATH.
RestartPreventExitStatus=2 9 127
# A signal that arrives while Node is still starting ends it. After a reload, the agent must come back; a stop has not failed.
RestartForceExitStatus=SIGHUP
SuccessExitStatus=130
# Keep this above \`drain.deadline\`, 25 s by default.
TimeoutStopSec=40s

# With \`replicas.host\`, the agent starts replicas. They must outlive it, and one that runs out of memory must not stop it.
KillMode=process
OOMPolicy=continue
TasksMax=infinity
LimitNOFILE=524288

CapabilityBoundingSet=
NoNewPrivileges=yes
LockPersonality=yes
PrivateDevices=yes
PrivateIPC=yes
PrivateTmp=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
ProtectSystem=strict
# After a crash, a socket in /dev/shm proves that the agent has died, so its leases end at once.
RemoveIPC=no
# AF_NETLINK lists the network interfaces.
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
# V8 protects its compiled code with memory keys. For the same compiler, MemoryDenyWriteExecute must stay off.
SystemCallFilter=@system-service @pkey
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`

/**
 * For a configuration with `confine: true`. Bubblewrap creates a user namespace and a mount namespace, and mounts the
 * replica's files there.
 */
export const confiningUnit: string = systemdUnit
  .replace("RestrictNamespaces=yes", "# For bubblewrap, which confines the replicas.\nRestrictNamespaces=user mnt")
  // This setting also blocks openat2, with which bubblewrap opens what it mounts.
  .replace("RestrictSUIDSGID=yes\n", "")
  .replace("@system-service @pkey", "$& @mount")
