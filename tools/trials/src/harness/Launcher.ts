/** Starts the agents, commands and clients of a trial. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import { node } from "./children.ts"
import { Program } from "./Program.ts"

interface Place extends Partial<Pick<Program["spec"], "directory" | "logPath" | "namespace">> {
  /** Variables, and a command that runs the process's command, as `env` takes them. */
  readonly within?: ReadonlyArray<string>
}

/** Configuration files and logs go into one directory. */
export class Launcher {
  /** The command that runs the program. */
  readonly words: ReadonlyArray<string>
  readonly #folder: string
  readonly #started: Array<Program> = []

  /** `program` is the path of a bundle or a source file, usually of `coterie`. */
  constructor(program: string, folder: string) {
    this.words = [...node, program]
    this.#folder = folder
  }

  /** Starts any command, with a log of its own. */
  spawn(name: string, command: ReadonlyArray<string>, place: Place = {}): Program {
    return this.#start(`${name}-${this.#started.length}`, command, place)
  }

  /** Starts the program with these arguments. */
  run(words: ReadonlyArray<string>, place: Place = {}): Program {
    return this.spawn("command", [...this.words, ...words], place)
  }

  /** Starts an agent from a configuration, or from the path of its file. */
  agent(id: string, config: object | string, place: Place = {}): Program {
    const file = typeof config === "string" ? config : this.configure(id, config)
    return this.#start(`agent-${id}`, [...this.words, "agent", "-c", file], place)
  }

  /** Writes an agent's file, and gives its path. JSON is YAML. */
  configure(id: string, config: object): string {
    const file = join(this.#folder, `agent-${id}.yaml`)
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 })
    return file
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#started.map((program) => program.kill()))
  }

  #start(id: string, words: ReadonlyArray<string>, { within = [], ...place }: Place): Program {
    const logPath = join(this.#folder, `${id}.log`)
    const program = new Program({ id, command: ["env", ...within, ...words], logPath, ...place })
    this.#started.push(program)
    program.start()
    return program
  }
}

/** Its processes are killed when the scope closes. */
export const makeLauncher = (program: string, folder: string): Effect.Effect<Launcher, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => new Launcher(program, folder)),
    (launcher) => Effect.promise(() => launcher.killAll())
  )
