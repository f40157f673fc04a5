/** Sends a backup, and the credentials of an account in it, to the agent. */
import { basename } from "node:path"

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Stream } from "effect"
import { HttpClient, HttpClientRequest } from "effect/http"

import { type CliFailure, usageError } from "../../../../cli/exit.ts"
import { note } from "../../../../cli/print/output.ts"
import { readSecret } from "../../../../config/files/readSecret.ts"
import { describeName, originByName } from "../../../../hosting/backups/describeBackup.ts"
import { loginHeader, originHeader } from "../../api/routes.ts"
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

/**
 * Reads the files now. `sentences` say what the backup holds, and `withBackup` adds the files to one request.
 * `withHeaders` adds all but the backup's bytes.
 */
export const prepareUpload = Effect.fnUntraced(function* (path: string | undefined, login: LoginFlags) {
  const headers = yield* headersFor(login)
  const name = basename(path ?? "")
  const {
    file,
    origin = originByName(name),
    sentences
  } = path === undefined
    ? { file: undefined, origin: undefined, sentences: [] }
    : yield* Effect.mapError(openBackup(path), ({ message }) => usageError(message))
  const client = HttpClient.mapRequest(
    yield* HttpClient.HttpClient,
    HttpClientRequest.setHeaders({
      ...headers,
      ...(origin && { [originHeader]: `${origin.group} ${encodeURIComponent(origin.id)}` })
    })
  )
  const unreadable = (cause: unknown) => usageError(`cannot read the backup ${path}: ${String(cause)}`)
  const withFile = Effect.gen(function* () {
    if (file === undefined) return client
    yield* note(`sending ${path}`)
    const bytes = Stream.fromAsyncIterable<Uint8Array, CliFailure>(file.createReadStream(), unreadable)
    return HttpClient.mapRequest(client, HttpClientRequest.bodyStream(bytes))
  })
  return {
    sentences: [...describeName(name), ...sentences],
    withHeaders: Effect.provideService(HttpClient.HttpClient, client),
    withBackup: Effect.provideServiceEffect(HttpClient.HttpClient, withFile)
  }
})
