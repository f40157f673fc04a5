/**
 * Surveys of healthy clusters, recorded on loopback and cut to the fields that the rules read, and ways to change them.
 * The primaries are `a`, `b` and `c` in the order of their slots, with the replicas `a2`, `b2` and `c2`. Each is moved
 * to a host of that name.
 */
import { readFileSync } from "node:fs"

import type { Types } from "effect"

import type {
  ClusterNode,
  ClusterSurvey,
  ServerAnswer,
  SurveyedServer
} from "../../../../src/engines/valkey/driver/valkey.ts"

type Recording = Types.DeepMutable<ClusterSurvey>

/** A survey that a test may change. */
export const recorded = (make: "valkey-9.1.0" | "redis-7.0.15" = "valkey-9.1.0") => {
  const text = readFileSync(new URL(`testdata/${make}.json`, import.meta.url), "utf8")
  const renamed = (JSON.parse(text) as ClusterSurvey).shards
    .toSorted((one, other) => one.ranges[0].first - other.ranges[0].first)
    .flatMap(({ servers }, index) =>
      servers.map(({ address, id, role }) => ({
        address,
        id,
        name: "abc"[index] + (role === "primary" ? "" : "2")
      }))
    )
    .reduce((all, { address, id, name }) => all.replaceAll(id, name).replaceAll(address, `${name}:6379`), text)
  const survey = JSON.parse(renamed) as Recording
  for (const { answer, id } of survey.servers)
    if (id.endsWith("2")) Object.assign(answer.fields, { master_host: id[0], master_port: "6379" })
  const server = (id: string) => survey.servers.find((found) => found.id === id)
  /** Changes the line about a node at these servers, by default at all. */
  const line = (id: string, change: Partial<ClusterNode>, ...at: Array<string>) => {
    for (const { answer } of survey.servers.filter((found) => at.length === 0 || at.includes(found.id)))
      for (const node of answer?.nodes ?? []) if (node.id === id) Object.assign(node, change)
  }
  const says = (id: string, fields: Record<string, string>, summary: Partial<ServerAnswer["summary"]> = {}) => {
    Object.assign(server(id).answer.fields, fields)
    Object.assign(server(id).answer.summary, summary)
  }
  const fails = (id: string, cause: SurveyedServer["failure"]["cause"], detail: string = cause) => {
    Object.assign(server(id), { answer: undefined, failure: { cause, detail, isRefusal: false } })
  }
  return {
    survey,
    server,
    line,
    says,
    fails,
    /** The server is gone, and the others have marked it so. */
    dies: (id: string, flag = "fail") => {
      fails(id, "refused")
      line(id, { flags: [flag], isConnected: false })
    },
    unlinks: (id: string) => {
      says(id, { master_link_status: "down" }, { isReplicating: false })
      says(id[0], {}, { connectedReplicas: 0 })
    },
    forgets: (id: string) => {
      survey.servers = survey.servers.filter((found) => found.id !== id)
      for (const { answer } of survey.servers) answer.nodes = answer.nodes.filter((node) => node.id !== id)
    }
  }
}

/** A recorded cluster. */
export type Recorded = ReturnType<typeof recorded>
