/**
 * A process with the recipe for Socket.IO. It appends each message to a file that all processes share, and sends its
 * port to its parent once it is ready.
 */
import { once } from "node:events"
import { appendFile } from "node:fs/promises"
import { createServer } from "node:http"
import { createRequire } from "node:module"
import process from "node:process"

import { runShards } from "../../src/runShards.ts"
import { recipe } from "./recipes.ts"

// Not imported, or every run of the end-to-end tests would bundle it.
const { Server } = createRequire(import.meta.url)("socket.io")
const { file, options, page } = JSON.parse(process.argv[2])
const save = (_room: string, { id }) => appendFile(file, `${id}\n`)
const rooms = await runShards({
  ...options,
  run: (_, { answer, serve }) => {
    answer(() => options.self)
    return recipe(page, "Socket.IO", "run")({ createServer, save, serve, Server })
  }
})
const [front] = await recipe(page, "Socket.IO", "every process", "front")({ createServer, rooms })
await once(front.listen(0, "127.0.0.1"), "listening")
await rooms.ready()
process.send(front.address().port)
