/** The ways in which people's deployments differ from the stock one. */

/** The engines, with the number of consecutive seeds in which each of their settings occurs. */
export const seedsPerRound = { sentinel: 20, cluster: 14, nats: 12, etcd: 8, rqlite: 7 }

/** A name that `--engine` takes. */
export type EngineName = keyof typeof seedsPerRound

/** What a plan must know of a setting. */
export interface Traits {
  readonly engines: ReadonlyArray<EngineName>
  /** What it decides. Two settings that decide the same thing are never combined. */
  readonly decides: ReadonlyArray<string>
  /**
   * Coterie must not refuse a deployment whose settings are all `sound`. No reading shows a `hidden` one, so a dry run
   * may miss it.
   */
  readonly kind?: "sound" | "hidden"
}

const all = Object.keys(seedsPerRound) as ReadonlyArray<EngineName>
const redis = ["sentinel", "cluster"] as const

const table = {
  oldest: { engines: ["nats", "etcd"], decides: ["version"], kind: "sound" },
  // Redis has no setting for its zone.
  "redis-7": { engines: ["sentinel"], decides: ["version", "zones"], kind: "sound" },
  "redis-8": { engines: redis, decides: ["version", "zones"], kind: "sound" },
  ipv6: { engines: all, decides: ["addresses"], kind: "sound" },
  names: { engines: all, decides: ["addresses"], kind: "sound" },
  "one-name": { engines: all, decides: ["addresses"], kind: "sound" },
  tls: { engines: all, decides: ["tls"], kind: "sound" },
  "mutual-tls": { engines: all, decides: ["tls"], kind: "sound" },
  administrator: { engines: all, decides: ["credentials"], kind: "sound" },
  // In etcd, these are the administrator's.
  "manual-permissions": { engines: [...redis, "nats", "rqlite"], decides: ["credentials"], kind: "sound" },
  "permission-withheld": { engines: all, decides: ["credentials"] },
  "shared-hosts": { engines: all, decides: ["layout"] },
  "by-host": { engines: all, decides: ["layout"] },
  "by-zone": { engines: all, decides: ["layout", "zones"], kind: "sound" },
  agents: { engines: all, decides: ["agents"] },
  // The command is slow, so that they have time to interfere. Zones or priorities make one layout better than the others.
  "acting-agents": { engines: all, decides: ["agents", "zones", "priorities", "command"] },

  "slow-command": { engines: all, decides: ["command"], kind: "sound" },
  "long-downtime": { engines: all, decides: ["downtime"], kind: "sound" },
  twice: { engines: all, decides: ["repetition"], kind: "sound" },

  "no-persistence": { engines: redis, decides: ["persistence"] },
  aof: { engines: redis, decides: ["persistence"] },
  "aof-only-in-file": { engines: redis, decides: ["persistence"], kind: "hidden" },
  "config-renamed": { engines: redis, decides: ["commands"] },
  "replicaof-renamed": { engines: redis, decides: ["commands"] },
  "read-only-file": { engines: redis, decides: ["file"], kind: "hidden" },
  "writable-replicas": { engines: redis, decides: ["replica-read-only"] },
  "min-replicas": { engines: redis, decides: ["replicas"] },
  "announce-ip": { engines: redis, decides: ["addresses"] },
  "full-cache": { engines: redis, decides: ["memory"] },
  // In a Cluster it brings agents, for `decommission`.
  "small-replica": { engines: redis, decides: ["memory"] },
  "missing-user": { engines: redis, decides: ["users"] },
  // In a Cluster these two bring uneven shards, because keys are counted only where a primary restarts without a handover.
  "expiring-data": { engines: redis, decides: ["expiry", "replicas"] },
  "polled-queue": { engines: redis, decides: ["queue", "replicas"] },

  "replicaof-as-argument": { engines: ["sentinel"], decides: ["file"], kind: "hidden" },
  "chained-replica": { engines: ["sentinel"], decides: ["chain"] },
  "config-renamed-in-sentinels": { engines: ["sentinel"], decides: ["commands"] },
  "resolve-hostnames-only": { engines: ["sentinel"], decides: ["addresses"] },
  "announce-hostnames-only": { engines: ["sentinel"], decides: ["addresses"] },
  "sentinel-password": { engines: ["sentinel"], decides: ["credentials"] },
  "sentinel-password-withheld": { engines: ["sentinel"], decides: ["credentials"] },
  "two-primaries": { engines: ["sentinel"], decides: ["groups"] },
  "short-timeouts": { engines: ["sentinel"], decides: ["timeouts"] },
  "default-timeouts": { engines: ["sentinel"], decides: ["timeouts"] },
  priorities: { engines: ["sentinel"], decides: ["priorities"] },

  "announce-hostname": { engines: ["cluster"], decides: ["addresses"] },
  "uneven-shards": { engines: ["cluster"], decides: ["replicas"] },
  // It migrates only while a shard lacks its replica for long.
  "spare-replica": { engines: ["cluster"], decides: ["replicas", "downtime"] },
  "partial-coverage": { engines: ["cluster"], decides: ["coverage"] },

  "no-advertise": { engines: ["nats"], decides: ["advertise"] },
  "no-system-account": { engines: ["nats"], decides: ["system"] },
  "operator-mode": { engines: ["nats"], decides: ["credentials", "accounts"] },
  // Only the system account shows other accounts.
  "account-missing": { engines: ["nats"], decides: ["accounts", "system", "agents"] },
  "single-replica": { engines: ["nats"], decides: ["replicas"] },
  "in-memory": { engines: ["nats"], decides: ["storage"] },
  gateways: { engines: ["nats"], decides: ["topology", "layout"] },
  "leaf-cluster": { engines: ["nats"], decides: ["topology", "accounts"] },
  "one-older": { engines: ["nats"], decides: ["version"] },
  "little-room": { engines: ["nats"], decides: ["agents", "system", "layout", "stream size"] },
  "unique-tag": { engines: ["nats"], decides: ["agents", "layout", "topology"] },
  "second-account": { engines: ["nats"], decides: ["accounts"] },
  "unseen-account": { engines: ["nats"], decides: ["accounts", "system"] },
  "large-stream": { engines: ["nats"], decides: ["stream size"] },

  kubeadm: { engines: ["etcd"], decides: ["tls"], kind: "sound" },
  // A proxy without TLS hides the path.
  "no-metrics": { engines: ["etcd"], decides: ["tls"] },
  // Only etcd 3.4 refuses to hash the revision up to which it is compacted.
  compacted: { engines: ["etcd"], decides: ["version"], kind: "sound" },
  "time-default": { engines: ["rqlite"], decides: ["schema"] },
  "non-voter": { engines: ["etcd", "rqlite"], decides: ["members"] }
} as const satisfies Readonly<Record<string, Traits>>

/** A name that `--with` takes. */
export type Setting = keyof typeof table

/** What is known of each setting. */
export const traits: Readonly<Record<Setting, Traits>> = table

/** The settings that an engine has. */
export const settingsOf = (engine: EngineName): ReadonlyArray<Setting> =>
  (Object.keys(table) as ReadonlyArray<Setting>).filter((setting) => traits[setting].engines.includes(engine))

/** Whether Coterie must accept the deployment. */
export const isSound = (settings: ReadonlyArray<Setting>): boolean =>
  settings.every((setting) => traits[setting].kind === "sound")

/** Whether the setting can be added to the others. */
export const fits = (setting: Setting, others: ReadonlyArray<Setting>): boolean =>
  others.every((other) => !traits[other].decides.some((what) => traits[setting].decides.includes(what)))
