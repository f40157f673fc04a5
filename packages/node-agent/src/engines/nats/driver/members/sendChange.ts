/** Changes of the meta group and of streams, through the system account. */
import type { ChangeOutcome, MemberChange } from "@coterie/election"
import { accepted, type ObservedMember, unsupported } from "@coterie/election/driver"
import { Effect } from "effect"

import { ChangeReply, decoderOf, type JetStreamReport } from "../reports.ts"
import { steeringTags } from "./core/planMoves.ts"
import type { Link } from "./surveyServers.ts"

/** What a change was chosen from. */
export interface Servers {
  readonly members: ReadonlyArray<ObservedMember>
  readonly reports: ReadonlyArray<JetStreamReport>
}

/** Sends the change once. */
export const sendChange = (
  { connections, options }: Link,
  servers: Servers,
  change: MemberChange
): Effect.Effect<ChangeOutcome> => {
  const request = requestFor(servers, change)
  if (request === undefined) return unsupported("NATS", change._tag)
  const { body, subject } = request
  return connections
    .use({ address: options.url, account: "system" }, options.transferTimeout, (connection) =>
      connection.request(subject, body === undefined ? "" : JSON.stringify(body), { timeout: 60_000 })
    )
    .pipe(
      Effect.match({
        onSuccess: (reply) => outcomeOf(subject, reply.string()),
        onFailure: (error): ChangeOutcome =>
          error._tag === "NoResponders"
            ? { _tag: "NotYet", detail: `no responders for ${subject}` }
            : { _tag: error._tag === "Unauthorized" ? "Refused" : "Unknown", detail: error.message }
      })
    )
}

const requestFor = ({ members, reports }: Servers, change: MemberChange) => {
  const nameOf = (id: string) => members.find((member) => member.id === id)?.name ?? id
  switch (change._tag) {
    case "Remove":
      // By id: the meta leader may have forgotten the name of a dead server.
      return { subject: "$JS.API.SERVER.REMOVE", body: { peer: "", peer_id: change.member } }
    case "TransferLeadership":
      return {
        subject: "$JS.API.META.LEADER.STEPDOWN",
        body: { placement: { preferred: nameOf(change.member) } }
      }
    case "Move": {
      const target = reports.find(({ server }) => server.name === nameOf(change.to))
      const body = { server: nameOf(change.from), tags: steeringTags(target?.server.tags ?? []) }
      return { subject: `$JS.API.ACCOUNT.STREAM.MOVE.${tokensOf(change.set)}`, body }
    }
    case "CancelMove":
      return { subject: `$JS.API.ACCOUNT.STREAM.CANCEL_MOVE.${tokensOf(change.set)}`, body: undefined }
    case "Admit":
    case "Promote":
      return undefined
  }
}

/** `ACCOUNT/STREAM` as the end of a subject. */
const tokensOf = (set: string): string => set.replace(/\/(?=[^/]*$)/, ".")

const decodeReply = decoderOf(ChangeReply)

const outcomes: ReadonlyMap<number, ChangeOutcome["_tag"]> = new Map([
  // The server is not among the stream's peers, or no member; a move runs already, or none does.
  [10_040, "Accepted"],
  [10_044, "Accepted"],
  [10_124, "Accepted"],
  [10_129, "Accepted"],
  // No leader, or another change of members is in flight.
  [10_008, "NotYet"],
  [10_009, "NotYet"],
  [10_202, "NotYet"],
  // No server has room, or fits.
  [10_005, "Refused"]
])

const outcomeOf = (subject: string, text: string): ChangeOutcome => {
  const reply = decodeReply(text)
  if (reply === undefined) return { _tag: "Unknown", detail: `${subject} did not return JSON` }
  if (reply.error === undefined) return accepted
  const { description = "", err_code: code = 0 } = reply.error
  // A new server counts as offline for placement until its first statistics have arrived.
  const tag = description.includes("peer offline") ? "NotYet" : (outcomes.get(code) ?? "Unknown")
  const detail = `${subject} answered ${code} ${description.slice(0, 200).replaceAll(/[\p{Cc}\s]+/gu, " ")}`
  return tag === "Accepted" ? accepted : { _tag: tag, detail }
}
