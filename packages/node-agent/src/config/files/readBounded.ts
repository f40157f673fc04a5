/** Reads files that an operator names: text, of a bounded size. */
import { Effect, FileSystem } from "effect"

import { ownerIn } from "../../system/ownership.ts"
import { decodeText } from "./decodeText.ts"

/** The text of a file, or a clause that says why it cannot be read. */
export const readBounded = Effect.fnUntraced(
  function* (file: string, bytesMax: number) {
    const files = yield* FileSystem.FileSystem
    const { size, type } = yield* files.stat(file)
    // A device or a pipe may have no end.
    if (type !== "File") return yield* Effect.fail(`is a ${type === "Directory" ? "folder" : type}, not a regular file`)
    const bytes = size > bytesMax ? undefined : yield* files.readFile(file)
    if (bytes === undefined || bytes.length > bytesMax)
      return yield* Effect.fail(`is larger than ${bytesMax / 1024} KiB`)
    return yield* Effect.fromResult(decodeText(bytes))
  },
  Effect.catch((error) => {
    if (typeof error === "string") return Effect.fail(error)
    const problem = `cannot be read: ${readFailure[error.reason._tag] ?? error.reason._tag}`
    return Effect.flatMap(ownerIn(error.reason.cause), (owner) =>
      Effect.fail(owner === undefined ? problem : `${problem} (${owner})`)
    )
  })
)

const readFailure: Readonly<Record<string, string>> = {
  NotFound: "there is no such file",
  PermissionDenied: "this user may not read it"
}
