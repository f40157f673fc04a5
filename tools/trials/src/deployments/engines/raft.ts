/** What etcd and rqlite have in common. */
import { type Ask, askWith, type HttpQuestion, type RaftClient } from "@coterie/tools-engines"

import { demand } from "../../harness/waiting.ts"
import { type Deployment, type Group, leaderOf, membersOf, requestMillis } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import type { Site } from "../Site.ts"

/** The scheme of the ports for clients. */
export const schemeAt = ({ tls }: Site): string => (tls === undefined ? "http" : "https")

/** Three voters, or five on three shared hosts, and perhaps one more node that does not vote. */
export const addMembers = (site: Site) => {
  const voters = site.addNodes(site.isShared ? "12345" : "123")
  return { voters, nodes: [...voters, ...site.addNodes(site.has("non-voter") ? "6" : "")] }
}

/** How the judge asks, with its certificate and these credentials. */
export const askAt = ({ tls }: Site, login: Pick<HttpQuestion, "headers" | "user"> = {}): Ask =>
  askWith({ timeoutMillis: requestMillis, ...(tls !== undefined && { tls: tls.judge }), ...login })

/** The fields that do not depend on the engine. Only agents know the zones of these nodes. */
export const raftDeployment = (
  site: Site,
  nodes: ReadonlyArray<Node>,
  client: RaftClient,
  urlOf: (node: Node) => string
) => {
  const group: Group = {
    name: "default",
    members: nodes,
    leads: (node) => client.leads({ id: node.name, url: urlOf(node) }),
    write: (via, value) => client.write(urlOf(via), value),
    read: (via) => client.readLocal(urlOf(via))
  }
  const listed = async () => (await client.members(urlOf(await leaderOf(group)))).map(({ id }) => id)
  return {
    scheme: schemeAt(site),
    nodes,
    entries: nodes.slice(0, 1),
    withAgent: site.hasAgents || site.has("by-zone") ? nodes : [],
    groups: [group] as const,
    nameOf: ({ name }) => name,
    failoverMillis: 20_000,
    whole: async () => demand((await listed()).length === membersOf(group).length, "the members have changed"),
    listed
  } satisfies Partial<Deployment>
}
