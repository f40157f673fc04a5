/**
 * The catalogue of engines: which program each one is, which variable overrides its place, and where the installer gets
 * it. Data only; imports nothing, so that the installer can use it on a bare clone.
 */

/**
 * The engines and other programs that tests and trials can start. `redis` is any Redis from 7.0 on; `redis8` moves
 * slots atomically.
 */
export type EngineName =
  | "rqlite"
  | "etcd"
  | "etcdctl"
  | "etcdutl"
  | "bubblewrap"
  | "xfsIo"
  | "nats"
  | "redis"
  | "redis8"
  | "valkey"
  | "postgres"
  | "pgbouncer"
  | "haproxy"
  | "patroni"
  | "kubernetes"
  | "kubectl"
  | "helm"
  | "prometheus"
  | "systemd"
  | "chromium"

/** What is known of one engine's server program. */
export interface EngineProgram {
  /** File name of the server program. */
  readonly binary: string
  /** Environment variable that, when set, names the program's path and overrides every other place. */
  readonly variable: string
  /** Arguments, separated by spaces, that make the program print its version and end. */
  readonly versionArgument: string
  /** The Debian packages that bring it, separated by spaces. */
  readonly debianPackage?: string
  /** Whether the Go tools module (`go/go.mod`) builds it; preferred over the Debian package. */
  readonly goTool: boolean
  /** The package of conda-forge that brings it, where Debian's is too old. */
  readonly conda?: {
    readonly package: string
    readonly version: string
    /** The package's programs, by the name that each gets in `.cache/bin`. */
    readonly links: Readonly<Record<string, string>>
  }
  /** A second program, which Go builds: the newest supported version where `binary` is the oldest, or the oldest. */
  readonly otherBinary?: string
}

/** Every engine with its program. */
export const engines: Readonly<Record<EngineName, EngineProgram>> = {
  rqlite: { binary: "rqlited", variable: "RQLITED", versionArgument: "-version", goTool: true },
  etcd: {
    binary: "etcd",
    variable: "ETCD",
    versionArgument: "--version",
    debianPackage: "etcd-server",
    goTool: false,
    otherBinary: "etcd-3.7"
  },
  etcdctl: {
    binary: "etcdctl",
    variable: "ETCDCTL",
    versionArgument: "version",
    debianPackage: "etcd-client",
    goTool: false
  },
  bubblewrap: {
    binary: "bwrap",
    variable: "BWRAP",
    versionArgument: "--version",
    debianPackage: "bubblewrap",
    goTool: false
  },
  xfsIo: { binary: "xfs_io", variable: "XFS_IO", versionArgument: "-V", debianPackage: "xfsprogs", goTool: false },
  etcdutl: { binary: "etcdutl", variable: "ETCDUTL", versionArgument: "version", goTool: true },
  nats: {
    binary: "nats-server",
    variable: "NATS_SERVER",
    versionArgument: "--version",
    debianPackage: "nats-server",
    goTool: true,
    otherBinary: "nats-server-2.11"
  },
  redis: {
    binary: "redis-server",
    variable: "REDIS_SERVER",
    versionArgument: "--version",
    debianPackage: "redis-server",
    goTool: false
  },
  redis8: {
    binary: "redis-server-8",
    variable: "REDIS_8",
    versionArgument: "--version",
    goTool: false,
    conda: { package: "redis-server", version: "8.8.0", links: { "redis-server-8": "redis-server" } }
  },
  valkey: {
    binary: "valkey-server",
    variable: "VALKEY_SERVER",
    versionArgument: "--version",
    goTool: false,
    conda: {
      package: "valkey-server",
      version: "9.1.0",
      links: { "valkey-server": "valkey-server", "valkey-cli": "valkey-cli" }
    }
  },
  postgres: {
    binary: "postgres",
    variable: "POSTGRES",
    versionArgument: "--version",
    debianPackage: "postgresql",
    goTool: false
  },
  pgbouncer: {
    binary: "pgbouncer",
    variable: "PGBOUNCER",
    versionArgument: "--version",
    debianPackage: "pgbouncer",
    goTool: false
  },
  haproxy: {
    binary: "haproxy",
    variable: "HAPROXY",
    versionArgument: "-v",
    debianPackage: "haproxy",
    goTool: false
  },
  patroni: {
    binary: "patroni",
    variable: "PATRONI",
    versionArgument: "--version",
    // Without idna, it cannot read a certificate that has a DNS name.
    debianPackage: "patroni python3-etcd python3-idna",
    goTool: false
  },
  kubernetes: {
    binary: "kube-apiserver",
    variable: "KUBE_APISERVER",
    versionArgument: "--version",
    goTool: false,
    conda: { package: "kubernetes-server", version: "1.34.3", links: { "kube-apiserver": "kube-apiserver" } }
  },
  kubectl: {
    binary: "kubectl",
    variable: "KUBECTL",
    versionArgument: "version --client",
    goTool: false,
    conda: { package: "kubernetes-client", version: "1.34.3", links: { kubectl: "kubectl" } }
  },
  helm: {
    binary: "helm",
    variable: "HELM",
    versionArgument: "version",
    goTool: false,
    conda: { package: "kubernetes-helm", version: "4.2.0", links: { helm: "helm" } }
  },
  prometheus: {
    binary: "prometheus",
    variable: "PROMETHEUS",
    versionArgument: "--version",
    debianPackage: "prometheus",
    goTool: false
  },
  systemd: {
    binary: "systemd-analyze",
    variable: "SYSTEMD_ANALYZE",
    versionArgument: "--version",
    debianPackage: "systemd",
    goTool: false
  },
  chromium: {
    binary: "chromium-headless-shell",
    variable: "CHROMIUM",
    versionArgument: "--version",
    debianPackage: "chromium-headless-shell",
    goTool: false
  }
}

/** The engines' names, in the order the installer reports them. */
export const engineNames = Object.keys(engines) as ReadonlyArray<EngineName>
