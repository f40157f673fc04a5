/** A fresh reading of an engine, judged. */
import { DateTime, Effect } from "effect"

import { version } from "../../../version.ts"
import type { Contact } from "../contact/Contact.ts"
import { openNode } from "../contact/openNode.ts"
import { judgeLooks } from "./judgeLooks.ts"
import { type Recording, recordingFormat } from "./Recording.ts"
import { takeLooks } from "./takeLooks.ts"

/** How to check. */
export interface CheckOptions {
  /** The codes that the operator accepts. */
  readonly muted?: ReadonlyArray<string> | undefined
  /** Keeps the members' answers for a recording. Encoding them takes time. */
  readonly keepsAnswers?: boolean | undefined
}

/** Asks all members, with their data and certificates. The session stays open until the scope closes. */
export const checkEngine = Effect.fnUntraced(function* (contact: Contact, checking: CheckOptions = {}) {
  const { access, kind, url } = contact
  const time = DateTime.formatIso(yield* DateTime.now)
  const session = yield* openNode(contact, url)
  const hasSystemLogin = access.system === undefined ? undefined : true
  const options = { kind, url, hasSystemLogin, ...checking, rearrange: session.rearrange }
  const looks = yield* takeLooks(contact, session, options)
  const recording: Recording = {
    schema: recordingFormat,
    coterie: version,
    engine: kind.name,
    url,
    time,
    hasSystemLogin,
    looks
  }
  return { session, recording, judgement: judgeLooks(looks, options) }
})
