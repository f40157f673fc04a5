/** `coterie join`. */
import { join } from "node:path"

import { shellLine } from "@coterie/election/rules"
import { Effect, Option, Schema } from "effect"
import { Document } from "yaml"

import { printReport } from "../../cli/print/output.ts"
import { jsonSchemaText } from "../../config/jsonSchema.ts"
import { shapeAt } from "../../config/sources/schemaKeys.ts"
import type { Feature } from "../../Feature.ts"
import { configSchema } from "../../runtime/configSchema.ts"
import { checkWritten, split, usage } from "./checkInput.ts"
import { schemaFile } from "./configText.ts"
import { copyModel } from "./copyModel.ts"
import type { JoinFlags } from "./flags.ts"
import { writeAll } from "./writeAll.ts"

const JoinReport = Schema.Struct({
  schema: Schema.Literal("join/v1"),
  id: Schema.String,
  file: Schema.String
})

const startingPoint = Effect.fnUntraced(function* (flags: JoinFlags) {
  if (Option.isSome(flags.like)) return yield* copyModel(flags.like.value, flags)
  if (Option.isSome(flags.host) || flags.isVoter) return yield* usage("--host and --voter need --like FILE")
  if (flags.tls) return yield* usage("--tls needs --like FILE")
  const document: Document = new Document({})
  document.commentBefore = " `coterie config show -c FILE` lists every key, and `coterie reload` applies a change."
  return { document, peers: [] }
})

/** Checks the settings, writes the file, and prints the next step. */
export const runJoin = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, flags: JoinFlags) {
  const { folder, id } = flags
  const schema = configSchema(features)
  const { document, peers: known } = yield* startingPoint(flags)
  document.setIn(["node", "id"], id)
  for (const [key, value] of flags.settings.map(split)) {
    const path = key.split(".").map((part) => (/^\d{1,2}$/.test(part) ? Number(part) : part))
    const shape = shapeAt(schema, path)
    if (value === undefined || (shape !== "text" && shape !== "switch" && shape !== "typed"))
      return yield* usage(`expected KEY=VALUE with a key of the configuration, such as backend.kind=etcd, got ${key}`)
    document.setIn(
      path,
      shape !== "text" && /^(true|false|-?(0|[1-9]\d*)(\.\d+)?)$/.test(value) ? JSON.parse(value) : value
    )
  }
  const peers = flags.peers
    .map(split)
    .map(([peer, address]) => (address === undefined ? { id: peer } : { id: peer, address }))
  const copied = known.filter((one) => peers.every((peer) => peer.id !== one.id))
  document.setIn(["membership", "peers"], [...copied, ...peers])
  document.setIn(["membership", "join"], true)
  yield* checkWritten(schema, document.toJS())
  if (flags.tls) {
    const { joinWithTls } = yield* Effect.promise(() => import("./joinWithTls.ts"))
    const others = known.map((peer) => peer.id)
    const { file, lines } = yield* joinWithTls(flags, document, others, {
      path: schemaFile,
      text: jsonSchemaText(schema)
    })
    return yield* printReport(JoinReport, { schema: "join/v1", id, file }, () => lines)
  }
  const file = join(folder, `coterie-${encodeURIComponent(id)}.yaml`)
  yield* writeAll([{ path: file, text: document.toString() }])
  yield* printReport(JoinReport, { schema: "join/v1", id, file }, () => [
    `wrote ${file}`,
    "Copy the other agents' key file and secrets beside it, and start the agent. The others add it by themselves:",
    `  coterie agent -c ${shellLine([file])}`
  ])
})
