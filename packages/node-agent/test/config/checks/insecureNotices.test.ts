import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { insecureNotices } from "../../../src/config/checks/insecureNotices.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { load } from "../problems.ts"

/** A configuration, and what each warning at the start must say. */
const warnings: Readonly<Record<string, readonly [string, ReadonlyArray<RegExp>]>> = {
  "an agent that only this machine reaches": ["", []],
  "an API without TLS and tokens": [
    "api: { ops: '10.0.0.1:7480', allowPlaintext: true }",
    [/anyone who reaches 10\.0\.0\.1:7480 can read/, /no TLS/]
  ],
  "changes from anywhere": ["api: { allowRemoteChanges: true }", [/give operators a token instead/]],
  "peers without keys": [
    "peer: { listen: '10.0.0.1:7481' }\nmembership: { mode: heartbeat, plaintext: true }",
    [/^peers are trusted without keys/]
  ],
  "peers that may still have no keys": [
    `peer: { listen: '10.0.0.1:7481' }\nmembership: { mode: heartbeat, plaintext: true, keys: ['${newSwimKey()}'] }`,
    [/remove membership\.plaintext when all nodes have their keys/]
  ],
  "peers with keys": [
    `peer: { listen: '10.0.0.1:7481' }\nmembership: { mode: heartbeat, keys: ['${newSwimKey()}'] }`,
    []
  ]
}

describe("at its start an agent warns of", () => {
  for (const [name, [text, expected]] of Object.entries(warnings))
    it.effect(`${name}: ${expected.length} times`, () =>
      Effect.map(load(`cluster: prod\n${text}\n`), ({ config }) => {
        const notices = insecureNotices(config).map(({ notice }) => notice)
        assert.lengthOf(notices, expected.length, notices.join("\n"))
        for (const [index, notice] of notices.entries()) assert.match(notice, expected[index] ?? /^$/)
      })
    )
})
