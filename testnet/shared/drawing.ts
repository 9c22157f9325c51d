// Helpers for all charts: rendering a plot to SVG without a browser, and escaping text.
import * as Plot from '@observablehq/plot'
import { parseHTML } from 'linkedom'

/** Text for an element or for a quoted attribute of HTML or SVG. */
export const escapeText = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')

/** The marks of a plot, without the SVG element around them. */
export function drawPlot(options: Plot.PlotOptions): string {
  const { document } = parseHTML('<html><body></body></html>')
  const svg = Plot.plot({ ...options, document })
  // Remove Plot's style sheet, which sizes the plot for a page. Here the plot is embedded in another SVG.
  svg.querySelector('style')?.remove()
  return svg.innerHTML
}

/** Rounds coordinates to a hundredth of a pixel, which leaves a third of the file. Labels keep their digits. */
export const shortNumbers = (svg: string): string =>
  svg.replaceAll(/<[^<>]*>/g, tag =>
    tag.replaceAll(/-?\d+\.\d{3,}/g, number => String(Math.round(Number(number) * 100) / 100)),
  )
