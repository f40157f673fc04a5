import which from "which"

import { environment } from "./environment.ts"

/** Whether `spawn` would find an executable file for the program. Without a PATH, it searches `/usr/bin` and `/bin`. */
export const isRunnable = (program: string): boolean =>
  which.sync(program, { nothrow: true, path: environment["PATH"] ?? "/usr/bin:/bin" }) !== null
