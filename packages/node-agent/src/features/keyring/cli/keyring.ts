/** `coterie keyring`: lists and changes the keys of all members. Reports name a key only by its id. */
import { Effect, Option, Redacted, Schema, Stdio, Stream } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode, usageError } from "../../../cli/exit.ts"
import { type Paint, printReport } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { readBounded } from "../../../config/files/readBounded.ts"
import { isSwimKey, newSwimKey, noSwimKey } from "../../../config/sections/swimKey.ts"
import { KeyringGroup } from "../api.ts"
import { KeyringChangeReport, KeyringReport } from "../responses.ts"

const NewKey = Schema.Struct({ schema: Schema.Literal("keyring-generate/v1"), key: Schema.String })

/** `coterie keyring generate`: a new key, the only one that is ever printed. */
export const generateKey = Effect.suspend(() => {
  const key = newSwimKey()
  return printReport(NewKey, { schema: "keyring-generate/v1", key }, () => [key])
})

export const listKeys = Effect.gen(function* () {
  const report = yield* ask(KeyringGroup, (agent) => agent.keyring.keyring())
  yield* printReport(KeyringReport, report, (paint) => describeKeyring(report, paint))
  yield* mustBeComplete(report)
})

/** `coterie keyring install`: the key is in a file, or on the standard input for `-`. */
export const installKey = Effect.fnUntraced(function* (file: string) {
  const key = yield* readKey(file)
  const report = yield* ask(KeyringGroup, (agent) => agent.keyring.installKey({ payload: { key } }))
  yield* showChange(report)
})

/** A key to use or remove; with `force` although members are dead. */
interface ChosenKey {
  readonly keyId: string
  readonly force: boolean
}

export const useKey = Effect.fnUntraced(function* (chosen: ChosenKey) {
  yield* showChange(yield* ask(KeyringGroup, (agent) => agent.keyring.useKey({ payload: chosen })))
})

export const removeKey = Effect.fnUntraced(function* (chosen: ChosenKey) {
  yield* showChange(yield* ask(KeyringGroup, (agent) => agent.keyring.removeKey({ payload: chosen })))
})

const showChange = Effect.fnUntraced(function* (report: KeyringChangeReport) {
  yield* printReport(KeyringChangeReport, report, (paint) => describeKeyringChange(report, paint))
  yield* mustBeComplete(report)
})

const mustBeComplete = ({ complete, rings }: KeyringReport | KeyringChangeReport) => {
  if (complete) return Effect.void
  const missing = rings.filter(({ detail, state }) => detail !== undefined && state !== "dead")
  return new CliFailure({
    code: exitCode.underWay,
    detail: `${missing.length} of ${rings.length} members did not apply the change: ${missing[0]?.node} ${missing[0]?.detail}; try again`
  })
}

/** A file with a key has one line. */
const keyFileBytesMax = 1024

const readKey = Effect.fnUntraced(function* (file: string) {
  const where = file === "-" ? "the standard input" : file
  const text = yield* file === "-"
    ? firstLine
    : Effect.mapError(readBounded(file, keyFileBytesMax), (detail) => usageError(`${where} ${detail}`))
  const key = Redacted.make(text.trim())
  return isSwimKey(key) ? key : yield* usageError(`${where} ${noSwimKey}`)
})

const firstLine = Effect.flatMap(Stdio.Stdio, ({ stdin }) =>
  stdin.pipe(Stream.decodeText, Stream.splitLines, Stream.runHead)
).pipe(
  Effect.map(Option.getOrElse(() => "")),
  Effect.mapError(({ message }) => usageError(message))
)

type Rings = KeyringReport["rings"]

const none = "-"
/** Nodes that are named in a cell; the rest is counted. */
const namesMax = 5

/** One line for each key: which members encrypt with it, hold it or lack it. Unreachable members follow. */
export const describeKeyring = ({ rings }: KeyringReport, paint: Paint): ReadonlyArray<string> => {
  const answered = rings.filter(({ keys }) => keys !== undefined)
  const holders = (keyId: string, mustBePrimary: boolean) =>
    answered.filter(({ keys = [] }) => keys.some((key) => key.keyId === keyId && (key.primary || !mustBePrimary)))
  const keyIds = [...new Set(answered.flatMap(({ keys = [] }) => keys.map(({ keyId }) => keyId)))]
  return [
    ...tableLines(
      ["KEY", "PRIMARY ON", "HELD BY", "MISSING ON"].map(paint.strong),
      keyIds.map((keyId) => {
        const holding = holders(keyId, false)
        const missing = answered.filter((ring) => !holding.includes(ring))
        return [
          keyId,
          `${holders(keyId, true).length} of ${answered.length}`,
          `${holding.length} of ${answered.length}`,
          missing.length === 0 ? none : paint.bad(namesOf(missing))
        ]
      })
    ),
    ...rings
      .filter(({ keys }) => keys === undefined)
      .map(({ detail = "did not answer", node }) => `${paint.bad("!")} ${node} ${detail}`)
  ]
}

const namesOf = (rings: Rings): string =>
  rings
    .slice(0, namesMax)
    .map(({ node }) => node)
    .join(", ") + (rings.length > namesMax ? ` and ${rings.length - namesMax} more` : "")

const done = { install: "installed", use: "in use", remove: "removed" } as const

/** The key, and one line for each member: whether it did what was asked. */
export const describeKeyringChange = (
  { action, keyId, rings }: KeyringChangeReport,
  paint: Paint
): ReadonlyArray<string> => [
  `key ${keyId}`,
  ...tableLines(
    ["NODE", "ACK", "DETAIL"].map(paint.strong),
    rings.map(({ detail, node }) => [
      node,
      detail === undefined ? paint.good(done[action]) : paint.bad("no"),
      detail ?? none
    ])
  )
]
