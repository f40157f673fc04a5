/** Whether the path is in a directory that is usually kept in memory, or emptied at boot. */
export const isTemporaryPath = (path: string): boolean =>
  /^(\/private)?\/(tmp|dev\/shm|(var\/)?run(?!\/media\/))(\/|$)/.test(path)
