// Zips a folder for upload. Rarely needed, so it is loaded lazily.

import { zipSync } from 'fflate'

/** Zips a folder's files. */
export async function zip(files: File[]): Promise<Blob> {
  const entry = async (file: File) => [file.webkitRelativePath, new Uint8Array(await file.arrayBuffer())] as const
  // Most of the data is images, which are already compressed.
  return new Blob([zipSync(Object.fromEntries(await Promise.all(files.map(entry))), { level: 0 }) as Uint8Array<ArrayBuffer>])
}
