/** Runs the programs of `examples/` in real processes, until the test ends. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { fileURLToPath } from "node:url"

import { startPostgres } from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { onTestFinished } from "vitest"

export const argsOf = (file: string) => [
  "--conditions=@coterie/source",
  fileURLToPath(new URL(`../../../../examples/${file}`, import.meta.url))
]

export const start = (args: ReadonlyArray<string>, variables: object, cwd?: string) => {
  const child = spawn(process.execPath, args, { cwd, env: { ...process.env, ...variables }, stdio: "ignore" })
  const exited = once(child, "exit")
  const end = async (signal: NodeJS.Signals) => void (child.kill(signal), await exited)
  onTestFinished(() => end("SIGKILL"))
  return { end }
}

export const ask = (port: number, path: string, body?: object) =>
  fetch(`http://127.0.0.1:${port}/${path}`, body && { method: "PUT", body: JSON.stringify(body) }).then(
    async (response) => (await response.text()).trim(),
    () => "unreachable"
  )

export const isReady = (port: number) =>
  fetch(`http://127.0.0.1:${port}/health/ready`).then(
    ({ ok }) => ok,
    () => false
  )

export const startDatabase = () => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return Effect.runPromise(Scope.provide(startPostgres(), scope))
}
