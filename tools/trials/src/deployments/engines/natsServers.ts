/** The servers of a NATS deployment, and their files. */
import { readFileSync } from "node:fs"

import type { Node } from "../Node.ts"
import type { Site } from "../Site.ts"
import type { Accounts } from "./natsAccounts.ts"

/** The ports of a server, as offsets from its port for clients. */
export const ports = { routes: 1, monitor: 2, gateway: 3, leaves: 4 }

/** The streams are in the cluster `east`. */
interface Topology {
  readonly east: ReadonlyArray<Node>
  /** The other cluster of a supercluster. */
  readonly west: ReadonlyArray<Node>
  /** The server of which `east` is a leaf cluster. It belongs to another team. */
  readonly hub: Node | undefined
}

/** The danger of these settings is a `decommission`, which needs agents. */
export const hasAgents = (site: Site): boolean =>
  site.hasAgents || site.has("account-missing", "little-room", "unique-tag")

/** With agents there is a fourth server, so that one can leave. */
export const topologyAt = (site: Site): Topology => ({
  east: site.addNodes(site.isShared ? "12345" : hasAgents(site) ? "1234" : "123"),
  west: site.addNodes(site.has("gateways") ? "56" : ""),
  hub: site.addNodes(site.has("leaf-cluster") ? "9" : "")[0]
})

const urlsOf = (nodes: ReadonlyArray<Node>, offset: number) => nodes.map((node) => `nats://${node.address(offset)}`)

const write = (site: Site, node: Node, program: string, configuration: object): void => {
  const all = { server_name: node.name, listen: node.listener(), ...configuration }
  node.command = [program, "-c", site.write(`${node.name}.conf`, JSON.stringify(all, undefined, 2))]
}

/** The server's command with a JetStream domain that the others lack. */
export const withOtherDomain = (site: Site, { command: [program, , file = ""], name }: Node): Node["command"] => {
  const { jetstream, ...rest } = JSON.parse(readFileSync(file, "utf8")) as { jetstream: object }
  const text = JSON.stringify({ ...rest, jetstream: { ...jetstream, domain: "other" } }, undefined, 2)
  return [program, "-c", site.write(`${name}-harmful.conf`, text)]
}

/** Gives the function that writes a server's file, and starts the hub, if any. */
export const configurer = (site: Site, { east, hub, west }: Topology, accounts: Accounts) => {
  const gateways = Object.entries({ east, west }).map(([name, nodes]) => ({
    name,
    urls: urlsOf(nodes, ports.gateway)
  }))
  const files = site.tls?.server
  if (hub !== undefined) write(site, hub, site.server, { leafnodes: { listen: hub.listener(ports.leaves) } })
  hub?.start()
  return (node: Node, lacksOther = false): void => {
    const [name, peers] = east.includes(node) ? (["east", east] as const) : (["west", west] as const)
    const isOlder = site.has("one-older") && node === east[1]
    write(site, node, isOlder ? (site.job.servers[0] as string) : site.server, {
      server_tags: [
        node.name,
        ...(east.slice(0, 3).includes(node) ? ["first"] : []),
        ...(site.has("by-zone", "unique-tag") ? [`az:${node.host.zone}`] : [])
      ],
      http: node.listener(ports.monitor),
      ...(node.advertised === node.host.name && { client_advertise: node.address() }),
      jetstream: {
        store_dir: node.data,
        max_memory_store: 64e6,
        max_file_store: site.has("little-room") && node === east[0] ? 8e6 : 512e6,
        ...(site.has("unique-tag") && { unique_tag: "az:" }),
        ...(hub && { domain: "leaf" })
      },
      cluster: {
        name,
        listen: node.listener(ports.routes),
        routes: urlsOf(peers, ports.routes),
        no_advertise: site.has("no-advertise")
      },
      ...(west.length > 0 && { gateway: { name, listen: node.listener(ports.gateway), gateways } }),
      ...(hub && { leafnodes: { remotes: [{ urls: urlsOf([hub], ports.leaves), account: "APP" }] } }),
      ...(files && {
        tls: {
          cert_file: files.certificate,
          key_file: files.key,
          ca_file: files.authority,
          verify: site.isMutual
        }
      }),
      ...accounts.configuration(lacksOther)
    })
  }
}
