/**
 * The answers of three healthy servers of NATS 2.15 with one stream `S`, for tests that change what a fault would
 * change.
 */
import { readFileSync } from "node:fs"

import { resolve } from "@coterie/election/rules"
import type { Types } from "effect"

import { present } from "../../../../../election/test/support/present.ts"
import { judge } from "../../../../src/engines/nats/driver/diagnosis.ts"
import type { ServerInfo } from "../../../../src/engines/nats/driver/greeting.ts"
import type { NatsPoll, NatsSurvey } from "../../../../src/engines/nats/driver/NatsSurvey.ts"
import type {
  AccountReport,
  HealthReport,
  JetStreamReport,
  ServerReport,
  Stream
} from "../../../../src/engines/nats/driver/reports.ts"

export type Answers = Types.DeepMutable<{
  infos: Array<ServerInfo & { host: string; port: number }>
  list: { streams: Array<Stream> }
  account: AccountReport
  JSZ: Array<JetStreamReport>
  VARZ: Array<ServerReport>
  HEALTHZ: Array<HealthReport>
}>

export const recorded = readFileSync(new URL("./testdata/inspection.json", import.meta.url), "utf8")

export const surveyOf = (change: (answers: Answers) => unknown): NatsPoll => {
  const answers = JSON.parse(recorded) as Answers
  change(answers)
  const { account, HEALTHZ, infos, JSZ, list, VARZ } = answers
  return {
    entry: infos[0],
    contacts: infos.map((info) => ({ address: `${info.host}:${info.port}`, info, silence: undefined })),
    remembered: new Map(),
    heardBy: new Map(infos.map(({ server_id }) => [server_id, new Set(infos.map((info) => info.server_id))])),
    streams: { found: list.streams, silent: [], unsupported: {} },
    consumers: new Map(),
    account: "APP",
    limits: account,
    system: { jetStream: JSZ, servers: VARZ, health: HEALTHZ }
  }
}

/** The reading, with the findings that an operator sees. */
export const readingOf = (poll: NatsPoll, later?: NatsPoll, rest: Partial<NatsSurvey> = {}) => {
  const reading = judge({ atMillis: 0, look: poll, later, ...rest })
  return { ...reading, findings: resolve(reading.findings).findings }
}

export const n2 = <A>(all: ReadonlyArray<A>): A => present(all[1])
export const replicaOn = ({ data }: Answers["JSZ"][number]) =>
  present(data.account_details?.flatMap(({ stream_detail }) => stream_detail ?? [])[0])
export const everyReplica = (change: (replica: ReturnType<typeof replicaOn>) => unknown) => (answers: Answers) =>
  answers.JSZ.map(replicaOn).forEach(change)
export const idle = (replica: ReturnType<typeof replicaOn>) =>
  Object.assign(replica, { state: { ...replica.state, last_ts: "2020-01-01T00:00:00Z" } })
export const old = { created: "2020-01-01T00:00:00Z", ts: "2020-01-02T00:00:00Z" }
export const levelsOf = (survey: NatsPoll, later?: NatsPoll) =>
  readingOf(survey, later).findings.map(({ code, impairs, level, members }) =>
    [level, code, impairs, ...members].join(" ").trim()
  )
