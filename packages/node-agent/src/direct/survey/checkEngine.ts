/** Reads an engine without an agent, and diagnoses it. */
import { DateTime, Effect } from "effect"

import { version } from "../../version.ts"
import type { Contact } from "../contact/Contact.ts"
import { openNode } from "../contact/openNode.ts"
import type { Endpoints } from "../contact/readEndpoints.ts"
import { judgePolls } from "./judgePolls.ts"
import { probeAddresses } from "./probeAddresses.ts"
import { type Recording, recordingFormat } from "./Recording.ts"
import { takePolls } from "./takePolls.ts"

export interface CheckOptions {
  /** The codes that the operator accepts. */
  readonly muted?: ReadonlyArray<string> | undefined
  /** How many members must answer. */
  readonly expected?: number | undefined
  /** Keeps the members' answers for a recording. Encoding them takes time. */
  readonly keepsAnswers?: boolean | undefined
}

/**
 * Asks all members, with their data and certificates, and tries the other `endpoints`. The session stays open until the
 * scope closes.
 */
export const checkEngine = Effect.fnUntraced(function* (
  contact: Contact,
  checking: CheckOptions = {},
  endpoints?: Endpoints
) {
  const { access, kind, url } = contact
  const findUnanswered = endpoints && (yield* probeAddresses(endpoints, contact))
  const time = DateTime.formatIso(yield* DateTime.now)
  const session = yield* openNode(contact, url)
  const hasSystemLogin = access.system === undefined ? undefined : true
  const options = { kind, url, hasSystemLogin, ...checking, rearrange: session.rearrange }
  const polls = yield* takePolls(contact, session, options)
  const judged = judgePolls(polls, options)
  const unanswered = yield* findUnanswered?.(judged.reading) ?? Effect.undefined
  const recording: Recording = {
    schema: recordingFormat,
    coterie: version,
    engine: kind.name,
    url,
    time,
    hasSystemLogin,
    unanswered,
    expected: checking.expected,
    looks: polls
  }
  return {
    session,
    recording,
    judgement: unanswered === undefined ? judged : judgePolls(polls, { ...options, unanswered })
  }
})
