/**
 * The hosts of one seed, with their names and certificates. It changes addresses and mounts, so it belongs in the
 * seed's namespaces.
 */
import { execFileSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import type { TlsFiles } from "@coterie/tools-engines"

import { drawFrom } from "../harness/randomNumbers.ts"
import type { Plan } from "./core/planSeed.ts"
import type { Setting } from "./core/settings.ts"
import { type Host, Node } from "./Node.ts"

/** What the process of one seed is told. All but the plan are paths. */
export interface SeedJob {
  readonly plan: Plan
  /** The programs of the engine's versions, oldest first. */
  readonly servers: ReadonlyArray<string>
  readonly coterie: string
  /** The manual, which lists the permissions. */
  readonly docs: string
  readonly folder: string
}

type Certificate = Required<Omit<TlsFiles, "verifyClient">>

/** Every user has this password. */
export const password = "trial-password"

/** What an engine is deployed on. */
export class Site {
  readonly job: SeedJob
  /** Absent without TLS. */
  readonly tls: Readonly<Record<"server" | "coterie" | "judge", Certificate>> | undefined
  readonly #hosts: ReadonlyArray<Host>
  #nodeCount = 0

  constructor(job: SeedJob) {
    this.job = job
    this.#hosts = Array.from("abcabcabc", (zone, index) => ({
      ip: this.has("ipv6") ? `fd00::${index + 1}` : `127.0.1.${index + 1}`,
      name: `host${index + 1}.test`,
      zone
    }))
    mkdirSync(join(job.folder, "data"))
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", join(job.folder, "data")])
    const names = ["127.0.0.1 localhost", ...this.#hosts.map(({ ip, name }) => `${ip} ${name}`)]
    execFileSync("mount", ["--bind", this.write("hosts", `${names.join("\n")}\n`), "/etc/hosts"])
    if (this.has("ipv6"))
      for (const { ip } of this.#hosts) execFileSync("ip", ["address", "add", ip, "dev", "lo", "nodad"])
    this.tls = this.has("tls", "mutual-tls", "kubeadm") ? this.#issueCertificates() : undefined
  }

  /** Whether the deployment has any of these settings. */
  has(...settings: ReadonlyArray<Setting>): boolean {
    return settings.some((setting) => this.job.plan.settings.includes(setting))
  }

  /** Whether servers demand a client certificate. */
  get isMutual(): boolean {
    return this.has("mutual-tls", "kubeadm")
  }

  /** Whether the settings ask for agents. */
  get hasAgents(): boolean {
    return this.has("agents", "acting-agents")
  }

  /** Whether some hosts run several nodes. */
  get isShared(): boolean {
    return this.has("shared-hosts", "by-host")
  }

  /** The program of the chosen version. Default: the newest. */
  get server(): string {
    const { servers } = this.job
    return servers.at(this.has("oldest", "redis-7", "compacted") ? 0 : this.has("redis-8") ? -2 : -1) ?? "false"
  }

  /**
   * Adds a node on each of these hosts, a digit each. Hosts 1, 4 and 7 share a zone, and so on. With shared hosts, a
   * zone is one host.
   */
  addNodes(hosts: string): ReadonlyArray<Node> {
    return Array.from(hosts, (digit) => {
      const index = this.#nodeCount++
      const host = this.#hosts[(Number(digit) - 1) % (this.isShared ? 3 : 9)] as Host
      const isNamed = this.has("names", "resolve-hostnames-only") || (this.has("one-name") && index === 0)
      return new Node(index, host, isNamed, this.job.folder)
    })
  }

  /** These permissions, without the one that the seed withholds. */
  granted(permissions: ReadonlyArray<string>): ReadonlyArray<string> {
    if (!this.has("permission-withheld")) return permissions
    return permissions.toSpliced(drawFrom(this.job.plan.seed).below(permissions.length), 1)
  }

  /** Writes a file that is kept if the seed fails, and gives its path. */
  write(name: string, text: string): string {
    const path = join(this.job.folder, name)
    writeFileSync(path, text, { mode: 0o600 })
    return path
  }

  #issueCertificates() {
    const authority = join(this.job.folder, "ca.crt")
    const issue = (name: string, subject: string, ...more: ReadonlyArray<string>): Certificate => {
      const certificate = join(this.job.folder, `${name}.crt`)
      const key = join(this.job.folder, `${name}.key`)
      const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj ${subject}`
      execFileSync("openssl", [...request.split(" "), "-out", certificate, "-keyout", key, ...more], {
        stdio: "ignore"
      })
      return { authority, certificate, key }
    }
    const { key } = issue("ca", "/CN=ca")
    const signed = ["-CA", authority, "-CAkey", key, "-addext", "basicConstraints=CA:FALSE"]
    const names = this.#hosts.map(({ ip, name }) => `IP:${ip},DNS:${name}`)
    const client = this.has("kubeadm") ? "/O=system:masters/CN=kube-etcd-healthcheck-client" : "/CN=coterie"
    return {
      server: issue("server", "/CN=server", ...signed, "-addext", `subjectAltName=IP:127.0.0.1,${names.join()}`),
      coterie: issue("coterie", client, ...signed, "-addext", "extendedKeyUsage=clientAuth"),
      // With authentication on, etcd's gateway refuses a CommonName.
      judge: issue("judge", "/O=judge", ...signed)
    }
  }
}
