package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"keelson/compat/figures"
)

// generatedBlock matches the part of a Markdown page that report rewrites, with its markers. NAME in
// <!-- bench:NAME --> is that of a table, "origin", or in the README "summary".
var generatedBlock = regexp.MustCompile(`(?s)(<!-- bench:(\S+) -->\n)(.*?)(<!-- /bench -->)`)

// summaryFigures are the rows that the README repeats, by the name of their table.
var summaryFigures = map[string][]string{
	"headline":    {"create, 100 callers: CPU us", "get, 100 callers: CPU us", "create, 100 callers: per second"},
	"steady":      {"update: CPU us"},
	"large-store": {"restart after SIGKILL: s", "anonymous memory at its peak: MiB"},
	"tenants":     {"beside the flood: p99 ms", "writes of the flood: per second"},
	"kine":        {"create: per second"},
}

// writeReport puts the results of -run all into the docs directory and the README above it. It writes nothing unless
// the results and the markers match, so the pages never mix two runs.
func writeReport(docs, file string) error {
	read, err := readResults(file)
	if err != nil {
		return err
	}
	if err := read.checkForReport(); err != nil {
		return fmt.Errorf("%s: %w; measure with -run all", file, err)
	}
	texts, err := drawAll(filepath.Join(docs, "images"), read.Tables)
	if err != nil {
		return err
	}
	blocks := map[string]string{"origin": read.originText()}
	for _, t := range read.Tables {
		blocks[t.Name] += t.markdown()
	}
	page, readme := filepath.Join(docs, "performance.md"), filepath.Join(docs, "..", "README.md")
	if texts[page], err = fillBlocks(page, blocks); err != nil {
		return err
	}
	summary, err := read.summary()
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if texts[readme], err = fillBlocks(readme, map[string]string{"summary": summary}); err != nil {
		return err
	}
	return writeFiles(texts)
}

func (r results) checkForReport() error {
	if r.Version == "" || r.Commit == "" {
		return errors.New("the version or the commit is missing")
	}
	for _, t := range r.Tables {
		incomplete := func(r row) bool { return len(r.Values) != 2 || len(r.Rounds) != 2 }
		if len(t.Servers) != 2 || len(t.Rows) == 0 || slices.ContainsFunc(t.Rows, incomplete) {
			return fmt.Errorf("%s does not compare two servers", t.Name)
		}
	}
	return nil
}

// fillBlocks gives the text of a page with new contents between its markers. Each block must have markers, and each
// pair of markers a block.
func fillBlocks(path string, blocks map[string]string) (string, error) {
	old, err := os.ReadFile(callerPath(path))
	if err != nil {
		return "", err
	}
	unused := maps.Clone(blocks)
	text := generatedBlock.ReplaceAllStringFunc(string(old), func(block string) string {
		groups := generatedBlock.FindStringSubmatch(block)
		start, name, content, end := groups[1], groups[2], groups[3], groups[4]
		if strings.Contains(content, "<!-- bench:") {
			err = cmp.Or(err, fmt.Errorf("%s: <!-- bench:%s --> has no <!-- /bench -->", path, name))
		}
		if blocks[name] == "" {
			err = cmp.Or(err, fmt.Errorf("%s shows %s, which the results lack; measure with -run all", path, name))
		}
		delete(unused, name)
		return start + "\n" + blocks[name] + end
	})
	if missing := slices.Sorted(maps.Keys(unused)); err == nil && len(missing) > 0 {
		err = fmt.Errorf("%s lacks the lines <!-- bench:%s --> and <!-- /bench -->", path, missing[0])
	}
	return text, err
}

// paragraph ends with an empty line, which separates it from the next Markdown element.
func paragraph(format string, arguments ...any) string {
	return fmt.Sprintf(format, arguments...) + "\n\n"
}

func markdownRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func (r results) machine() string {
	return fmt.Sprintf("%d cores (%s) and %.0f GiB of memory", r.Cores, cmp.Or(r.Processor, "unknown processor"), r.MemoryGiB)
}

func (r results) originText() string {
	var rounds []string
	for _, t := range r.Tables {
		rounds = append(rounds, fmt.Sprintf("%s %d", t.Name, len(t.Rows[0].Rounds[0])))
	}
	return paragraph("Keelson %s at commit %s, measured on %s by `%s` with %s.\nUnless its table says otherwise, a figure is the median of its rounds: %s.",
		r.Version, r.Commit, r.Started.Format("2006-01-02"), r.Command, r.machine(), strings.Join(slices.Compact(rounds), ", "))
}

// underMoreLoad tells whether the next row gives the rates at which this one was measured, and Keelson's is higher.
func (t table) underMoreLoad(r row) bool {
	next := 1 + slices.IndexFunc(t.Rows, func(each row) bool { return each.Figure == r.Figure })
	return next > 0 && next < len(t.Rows) && t.Rows[next].Figure == rateAtLimit && !t.behind(t.Rows[next])
}

func (t table) ratioCell(r row) string {
	if t.behind(r) && t.underMoreLoad(r) {
		return r.ratioText() + " (under more load)"
	}
	if t.behind(r) {
		return "**" + strings.TrimSpace(r.ratioText()+" (behind)") + "**"
	}
	return r.ratioText()
}

// markdown gives the table's plot, all its rows and its notes, but no goals.
func (t table) markdown() string {
	text := ""
	if plots[t.Name] != nil {
		text = paragraph("![%s](images/%s)", t.Title, imageName(t))
	}
	text += markdownRow(t.Title, displayName(t.Servers[0]), displayName(t.Servers[1]), "ratio") + "|---|--:|--:|--:|\n"
	for _, r := range t.Rows {
		text += markdownRow(r.label(), figures.Number(r.Values[0]), figures.Number(r.Values[1]), t.ratioCell(r))
	}
	text += "\n"
	notes := slices.DeleteFunc(slices.Clone(t.Notes), func(note string) bool { return strings.HasPrefix(note, pauseNote) })
	if len(notes) > 0 {
		text += paragraph("%s", strings.Join(notes, "\n"))
	}
	return text
}

func (r results) summary() (string, error) {
	text := markdownRow("Workload", "Figure", "Compared with", "Keelson", "Ratio") + "|---|---|--:|--:|--:|\n"
	for _, t := range r.Tables {
		workload := t.Title
		for _, figure := range summaryFigures[t.Name] {
			i := slices.IndexFunc(t.Rows, func(r row) bool { return r.Figure == figure })
			if i < 0 {
				return "", fmt.Errorf("%s lacks the figure %q, which the README shows", t.Name, figure)
			}
			line := t.Rows[i]
			text += markdownRow(workload, line.label(), t.Servers[0]+": "+figures.Number(line.Values[0]), figures.Number(line.Values[1]), t.ratioCell(line))
			workload = ""
		}
	}
	return text + "\n" + paragraph("Keelson %s, with servers and clients sharing %s.", r.Version, r.machine()), nil
}
