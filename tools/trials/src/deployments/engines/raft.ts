/** What etcd and rqlite have in common. */
import { httpAnswer, type HttpQuestion } from "@coterie/tools-engines"

import { demand } from "../../diagnosis/Engine.ts"
import { type Deployment, requestMillis } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import type { Site } from "../Site.ts"

/** The scheme of the ports for clients. */
export const schemeAt = ({ tls }: Site): string => (tls === undefined ? "http" : "https")

/** Three voters, or five on three shared hosts, and perhaps one more node that does not vote. */
export const addMembers = (site: Site) => {
  const voters = site.addNodes(site.isShared ? "12345" : "123")
  return { voters, nodes: [...voters, ...site.addNodes(site.has("non-voter") ? "6" : "")] }
}

/** Gives the JSON of the response. Rejects unless its status is 200. */
export const askJson = async <Reply>(site: Site, address: string, question: HttpQuestion): Promise<Reply> => {
  const { body, status } = await httpAnswer(`${schemeAt(site)}://${address}`, {
    timeoutMillis: requestMillis,
    ...(site.tls !== undefined && { tls: site.tls.judge }),
    ...question
  })
  demand(status === 200, `${address} answered ${status} ${body.slice(0, 200)}`)
  return JSON.parse(body) as Reply
}

/** The fields that do not depend on the engine. Only agents know the zones of these nodes. */
export const raftDeployment = (site: Site, nodes: ReadonlyArray<Node>) =>
  ({
    scheme: schemeAt(site),
    nodes,
    entries: nodes.slice(0, 1),
    withAgent: site.hasAgents || site.has("by-zone") ? nodes : [],
    nameOf: ({ name }) => name,
    failoverMillis: 20_000
  }) satisfies Partial<Deployment>
