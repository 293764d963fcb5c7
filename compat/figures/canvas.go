package figures

import (
	"fmt"
	"html"
	"strings"
)

// The width of every image, and the space at its edges, in pixels.
const (
	PlotWidth  = 760
	PlotMargin = 16
)

// A plot brings its own background, because the page's theme need not be the one that the browser reports. The two
// data colours differ for colour-blind readers too, and no meaning rests on colour alone.
const plotStyle = `svg{--paper:#fff;--ink:#1f2328;--soft:#59636e;--grid:#d1d9e0;--ours:#0969da;--theirs:#bc4c00}
@media(prefers-color-scheme:dark){svg{--paper:#0d1117;--ink:#f0f6fc;--soft:#9198a1;--grid:#3d444d;--ours:#4493f8;--theirs:#f0883e}}
text{font:13px system-ui,sans-serif;fill:var(--ink)}
.paper{fill:var(--paper)}.title{font-size:15px;font-weight:600}.soft{font-size:12px;fill:var(--soft)}
.end{text-anchor:end}.middle{text-anchor:middle}.grid{stroke:var(--grid)}.bar{fill:var(--ours)}
.behind{fill:var(--theirs)}.mark{stroke:var(--soft);stroke-dasharray:2 3}
.ours,.theirs{fill:none;stroke-width:2;stroke-linejoin:round;stroke-linecap:round}
.ours{stroke:var(--ours)}.theirs{stroke:var(--theirs);stroke-dasharray:5 4}`

// Canvas collects the elements of an SVG image. Their classes are those of plotStyle.
type Canvas struct{ body strings.Builder }

// Element adds markup, which it does not escape.
func (c *Canvas) Element(format string, arguments ...any) {
	_, _ = fmt.Fprintf(&c.body, format+"\n", arguments...)
}

// Text adds a line of text.
func (c *Canvas) Text(class string, x, y float64, text string) {
	if class != "" {
		class = fmt.Sprintf(` class="%s"`, class)
	}
	c.Element(`<text%s x="%.1f" y="%.1f">%s</text>`, class, x, y, html.EscapeString(text))
}

// Line adds a straight line.
func (c *Canvas) Line(class string, x1, y1, x2, y2 float64) {
	c.Element(`<line class="%s" x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f"/>`, class, x1, y1, x2, y2)
}

// Image gives the SVG file. The description is for screen readers, and states the figures.
func (c *Canvas) Image(title, description string, height float64) string {
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%.0[2]f" viewBox="0 0 %[1]d %.0[2]f" role="img" aria-labelledby="title desc">
<title id="title">%[3]s</title>
<desc id="desc">%[4]s</desc>
<style>
%[5]s
</style>
<rect class="paper" width="100%%" height="100%%" rx="6"/>
<text class="title" x="%[6]d" y="26">%[3]s</text>
%[7]s</svg>
`, PlotWidth, height, html.EscapeString(title), html.EscapeString(description), plotStyle, PlotMargin, c.body.String())
}
