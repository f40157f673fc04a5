/** Sends a backup, and the credentials of an account in it, to the agent. */
import { basename } from "node:path"

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Stream } from "effect"
import { HttpClient, HttpClientRequest } from "effect/http"

import { type CliFailure, usageError } from "../../../../cli/exit.ts"
import { note } from "../../../../cli/print/output.ts"
import { readSecret } from "../../../../config/files/readSecret.ts"
import { describeName } from "../../../../runtime/backups/describeBackup.ts"
import { loginHeader } from "../../api/routes.ts"
import { openBackup } from "./openBackup.ts"

export interface LoginFlags {
  readonly username: string | undefined
  readonly passwordFile: string | undefined
}

const headersFor = Effect.fnUntraced(function* ({ passwordFile, username }: LoginFlags) {
  if (passwordFile === undefined)
    return username === undefined ? {} : yield* usageError("--username needs --password-file")
  const password = yield* readSecret(passwordFile).pipe(
    Effect.mapError((why) => usageError(`${passwordFile} ${why}`)),
    Effect.provide(NodeFileSystem.layer)
  )
  return { [loginHeader]: Buffer.from(`${username ?? "root"}:${password}`).toString("base64") }
})

/** Reads the files now. `sentences` say what the backup holds, and `withBackup` adds the files to one request. */
export const prepareUpload = Effect.fnUntraced(function* (path: string | undefined, group: string, login: LoginFlags) {
  const client = HttpClient.mapRequest(
    yield* HttpClient.HttpClient,
    HttpClientRequest.setHeaders(yield* headersFor(login))
  )
  const { file, sentences } =
    path === undefined
      ? { file: undefined, sentences: [] }
      : yield* Effect.mapError(openBackup(path), ({ message }) => usageError(message))
  const unreadable = (cause: unknown) => usageError(`cannot read the backup ${path}: ${String(cause)}`)
  const withFile = Effect.gen(function* () {
    if (file === undefined) return client
    yield* note(`sending ${path}`)
    const bytes = Stream.fromAsyncIterable<Uint8Array, CliFailure>(file.createReadStream(), unreadable)
    return HttpClient.mapRequest(client, HttpClientRequest.bodyStream(bytes))
  })
  return {
    sentences: [...describeName(basename(path ?? ""), group), ...sentences],
    withBackup: Effect.provideServiceEffect(HttpClient.HttpClient, withFile)
  }
})
