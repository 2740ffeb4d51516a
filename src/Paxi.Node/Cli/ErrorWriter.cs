using System.Text;

namespace Paxi.Node.Cli;

/// <summary>Wraps standard error and remembers its last line, which <c>--json</c> reports as the error.</summary>
internal sealed class ErrorWriter(TextWriter inner) : TextWriter
{
    public string? LastLine { get; set; }

    public override Encoding Encoding => inner.Encoding;

    public override void Write(char value) => inner.Write(value);

    public override void Write(char[] buffer, int index, int count) => inner.Write(buffer, index, count);

    public override void Write(string? value) => inner.Write(value);

    public override void WriteLine() => inner.WriteLine();

    public override void WriteLine(string? value)
    {
        LastLine = value;
        inner.WriteLine(value);
    }

    public override void Flush() => inner.Flush();
}
