import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"

import { Duration, Effect, Redacted } from "effect"
import { expect, it, onTestFinished } from "vitest"

import { makeSend } from "../../../../src/engines/valkey/driver/ValkeyClient.ts"

/** What Valkey answers with `rename-command AUTH ""`. */
const echo = "-ERR unknown command 'auth', with args beginning with: 'admin' 'hunter2' \r\n"

it("a failure does not repeat the password that a server echoes", async () => {
  const server = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .on("data", (commands) => socket.write(echo.repeat(String(commands).match(/^\*/gm)?.length ?? 0)))
  ).listen(0, "127.0.0.1")
  onTestFinished(() => void server.close())
  await once(server, "listening")
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const login = { username: "admin", password: Redacted.make("hunter2"), timeout: Duration.seconds(30) }
  const { detail } = await makeSend(() => login).pipe(
    Effect.flatMap((send) => Effect.flip(send(address, "INFO"))),
    Effect.scoped,
    Effect.runPromise
  )
  expect(detail).toBe("ERR unknown command 'auth'")
})
