using System.CommandLine;
using System.CommandLine.Help;
using System.Text.Json;

namespace Paxi.Node.Cli;

/// <summary>Handles the words <c>help</c> and <c>version</c>, and their JSON output, for both programs.</summary>
internal static class HelpRequest
{
    /// <summary>Turns <c>help VERB</c> into <c>VERB --help</c>, and <c>version</c> into <c>--version</c>.</summary>
    public static IReadOnlyList<string> AsOption(RootCommand root, IReadOnlyList<string> arguments) =>
        UnknownTopic(root, arguments) is { } word ? [word]
        : arguments is ["help", ..] ? [.. arguments.Skip(1).Take(1), "--help"]
        : arguments is ["version", ..] ? ["--version", .. arguments.Skip(1)]
        : arguments;

    /// <summary>Returns the word after <c>help</c> if it is not a subcommand; otherwise null.</summary>
    public static string? UnknownTopic(RootCommand root, IReadOnlyList<string> arguments) =>
        arguments is ["help", ..] && arguments.Skip(1).FirstOrDefault(static word => !word.StartsWith('-')) is { } topic and not "help"
        && !root.Subcommands.Any(command => command.Name == topic || command.Aliases.Contains(topic)) ? topic : null;

    /// <returns>False, without printing, if the command line asks for neither help nor the version.</returns>
    public static bool TryPrintJson(
        TextWriter output, string program, RootCommand root, IReadOnlyList<string> arguments, ParserConfiguration parsing)
    {
        var parsed = root.Parse(AsOption(root, [.. arguments.Where(static word => word != JsonLine.Option)]), parsing);
        Action<Utf8JsonWriter>? write = root.Options.FirstOrDefault(option => option.Action is { } action && action == parsed.Action) switch
        {
            VersionOption => json => WriteVersion(json, program),
            HelpOption when parsed.CommandResult.Command == root => json => WriteProgram(json, program, root),
            HelpOption => json => WriteSubcommand(json, parsed.CommandResult.Command),
            _ => null,
        };
        if (write is not null)
        {
            JsonLine.Print(output, write);
        }

        return write is not null;
    }

    private static void WriteVersion(Utf8JsonWriter json, string program)
    {
        json.WriteString("name", program);
        json.WriteString("version", ProgramVersion.Paxi);
        json.WriteString("akka", ProgramVersion.Akka);
        json.WriteString("dotnet", Environment.Version.ToString());
    }

    private static void WriteProgram(Utf8JsonWriter json, string program, RootCommand root)
    {
        json.WriteString("name", program);
        json.WriteString("description", root.Description);
        WriteSymbols(json, "verbs", root.Subcommands);
    }

    private static void WriteSubcommand(Utf8JsonWriter json, Command command)
    {
        json.WriteString("name", command.Name);
        json.WriteString("description", command.Description);
        WriteSymbols(json, "arguments", command.Arguments);
        WriteSymbols(json, "options", command.Options);
        json.WriteStartArray("notes");
        foreach (var note in (command as Subcommand)?.Notes ?? [])
        {
            json.WriteStringValue(note);
        }

        json.WriteEndArray();
        json.WriteString("example", (command as Subcommand)?.Example);
    }

    private static void WriteSymbols(Utf8JsonWriter json, string name, IEnumerable<Symbol> symbols)
    {
        json.WriteStartArray(name);
        foreach (var symbol in symbols.Where(static symbol => !symbol.Hidden))
        {
            json.WriteStartObject();
            json.WriteString("name", symbol.Name);
            json.WriteString("description", symbol.Description);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
