using System.Text;
using Paxi.Actors.Journal;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Reports;

/// <summary>A cell of a table.</summary>
internal readonly record struct Cell(string Text, bool IsNumber = false)
{
    /// <summary>The link target, relative to the report's folder; null for none.</summary>
    public string? Link { get; init; }

    public static implicit operator Cell(string text) => new(text);

    public static Cell Number(string text) => new(text, IsNumber: true);
}

/// <summary>Builds a self-contained HTML page and its chart images. Text is escaped, so it may be untrusted.</summary>
internal sealed class Page
{
    public const string ChartFolder = "charts";

    private readonly StringBuilder _body = new();
    private readonly string _folder;
    private readonly string _title;

    /// <param name="folder">Where the page and its pictures go.</param>
    public Page(string folder, string title)
    {
        (_folder, _title) = (folder, title);
        Directory.CreateDirectory(Path.Combine(folder, ChartFolder));
    }

    public void Element(string name, string text, string style = "") =>
        _body.Append('<').Append(name).Append(style.Length > 0 ? $" class=\"{style}\"" : "").Append('>').Append(PictureText.Escape(text)).Append("</").Append(name).AppendLine(">");

    /// <summary>Adds a highlighted box with a bold lead-in and a text.</summary>
    public void Box(string style, string word, string text) =>
        _body.AppendLine($"<p class=\"{style}\"><b>{PictureText.Escape(word)}</b> {PictureText.Escape(text)}</p>");

    /// <summary>Adds the headline numbers in large type.</summary>
    public void Figures(IEnumerable<(string Value, string Name)> figures)
    {
        _body.AppendLine("<ul class=\"figures\">");
        foreach (var (value, name) in figures)
        {
            _body.AppendLine($"<li><b>{PictureText.Escape(value)}</b><span>{PictureText.Escape(name)}</span></li>");
        }

        _body.AppendLine("</ul>");
    }

    /// <summary>Embeds the chart in the page, saves it as images and disposes it.</summary>
    /// <param name="heading">The HTML element for its title.</param>
    public void Add(Chart chart, string heading = "h2")
    {
        using (chart)
        {
            Element(heading, chart.Title);
            _body.Append("<div class=\"scroll\">").Append(chart.ToSvg("c")).AppendLine("</div>");
            if (chart.Note.Trim() is { Length: > 0 } note)
            {
                Element("p", note, "under");
            }

            chart.Save(Path.Combine(_folder, ChartFolder), _title);
        }
    }

    /// <param name="heads">The column headings; empty for name-value pairs. Numbers are right-aligned.</param>
    /// <param name="isBad">Selects the rows to highlight, by index.</param>
    public void Table(IReadOnlyList<Cell> heads, IEnumerable<IReadOnlyList<Cell>> rows, Func<int, bool>? isBad = null)
    {
        _body.AppendLine(heads.Count > 0 ? "<div class=\"scroll\"><table>" : "<div class=\"scroll\"><table class=\"pairs\">");
        if (heads.Count > 0)
        {
            Row("th", heads, "");
        }

        var index = 0;
        foreach (var row in rows)
        {
            Row("td", row, isBad?.Invoke(index++) == true ? "bad-row" : "");
        }

        _body.AppendLine("</table></div>");
    }

    /// <summary>Adds a collapsed section, for long text that is rarely needed.</summary>
    public void Details(string summary, string text, bool isWrapped = false) => _body.AppendLine(
        $"<details><summary>{PictureText.Escape(summary)}</summary><pre{(isWrapped ? " class=\"wrap\"" : "")}>" +
        $"{PictureText.Escape(text.ReplaceLineEndings("\n").Replace("\t", "    ", StringComparison.Ordinal))}</pre></details>");

    /// <summary>Writes the page, and returns its path.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public string Write(string file)
    {
        var path = Path.Combine(_folder, file);
        ReplacedFile.WriteText(path, $"""
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
            <title>{PictureText.Escape(_title)}</title>
            <style>{PageStyle.Css}</style></head><body>
            {_body}</body></html>

            """);
        return path;
    }

    private void Row(string element, IReadOnlyList<Cell> cells, string style)
    {
        _body.Append(style.Length > 0 ? $"<tr class=\"{style}\">" : "<tr>");
        foreach (var cell in cells)
        {
            // A non-breaking space keeps a number and its percent sign together when a narrow screen wraps headings.
            var text = PictureText.Escape(cell.Text).Replace(" %", "&#160;%", StringComparison.Ordinal);
            _body.Append('<').Append(element).Append(cell.IsNumber ? " class=\"number\">" : ">")
                .Append(cell.Link is { } link ? $"<a href=\"{string.Join('/', link.Split('/').Select(Uri.EscapeDataString))}\">{text}</a>" : text)
                .Append("</").Append(element).Append('>');
        }

        _body.AppendLine("</tr>");
    }
}
