/** The options of a driver, out of `groupedKeys`, credentials and TLS. */
import { Effect, type Schema } from "effect"

import type { Login, tlsKeys } from "../config/sections/engineKeys.ts"
import { onlyGroup } from "../core/groupPhrase.ts"
import { readTls, userOf } from "./credentials.ts"
import type { groupedKeys } from "./groupedKeys.ts"

/** Fails with `AgentFailed` when a file cannot be read. */
export const groupedOptions = Effect.fnUntraced(function* (
  engine: Login & Schema.Struct.Type<ReturnType<typeof groupedKeys> & typeof tlsKeys>,
  key: string
) {
  const { groups, tls, url } = engine
  const user = yield* userOf(engine, key)
  return {
    groups: url === undefined ? (groups ?? []) : [{ name: onlyGroup, url }],
    ...(user === undefined ? {} : { auth: user }),
    ...(tls === undefined ? {} : { tls: yield* readTls(tls, key) })
  }
})
