/** Debian's headless Chromium. */
import { locate } from "@coterie/tools-engines"
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { Effect } from "effect"

/** A browser that is closed with the scope. */
export const launchBrowser = Effect.acquireRelease(
  Effect.promise(async () => {
    const executablePath = locate("chromium")
    if (executablePath === undefined) throw new CommandError("this needs Chromium: npm run engines:install")
    return (await import("playwright-core")).chromium.launch({ executablePath })
  }),
  (browser) => Effect.promise(() => browser.close())
)
