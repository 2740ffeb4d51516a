using System.CommandLine;
using Spectre.Console;

namespace Paxi.Node.Cli;

/// <summary>Prints <c>--help</c>: the grouped subcommands with examples, or the options of one subcommand.</summary>
internal static class HelpScreen
{
    /// <summary>The column at which the descriptions begin in the list of subcommands.</summary>
    private const int ExampleWidth = 32;

    private static readonly (HelpGroup Group, string Title)[] Groups =
    [
        (HelpGroup.Run, "Run"),
        (HelpGroup.Store, "Read and write"),
        (HelpGroup.Inspect, "Inspect"),
        (HelpGroup.Break, "Inject faults and test"),
    ];

    public static void Print(CliContext context, Command root)
    {
        var subcommands = root.Subcommands.OfType<Subcommand>().ToArray();
        if (!context.InShell)
        {
            PrintWrapped(context, $"{Styled.Text(context, "paxi", "bold")}: ", 6, root.Description ?? "", 0);
        }

        foreach (var (group, title) in Groups.Where(entry => subcommands.Any(command => command.Group == entry.Group)))
        {
            context.Out.WriteLine(Styled.Text(context, title, "bold"));
            foreach (var command in subcommands.Where(command => command.Group == group))
            {
                PrintExample(context, command);
            }

            context.Out.WriteLine();
        }

        if (context.InShell)
        {
            PrintWrapped(context, "", 0,
                "help COMMAND shows details. Tab completes, Up and Down browse the history, Ctrl-C stops a command, "
                + "and exit or Ctrl-D quits.",
                0);
            return;
        }

        PrintWrapped(context, "", 0, "Every command takes --help and --json. Use --at ADDRESS to select a cluster.", 0);
        PrintWrapped(context, "", 0,
            "Exit status: 0 success, 1 failure or violation, 2 wrong usage or configuration, 3 unknown outcome, "
            + "4 succeeded but output failed, 130 interrupted.",
            0);
    }

    public static void Print(CliContext context, Subcommand command)
    {
        PrintWrapped(context, $"{Styled.Text(context, context.NameOf(command.Name), "bold")}: ", context.NameOf(command.Name).Length + 2, command.Description ?? "", 0);
        context.Out.WriteLine();
        context.Out.WriteLine($"  {Usage(context, command)}");
        context.Out.WriteLine();
        var entries = command.Arguments.Select(argument => (Label: argument.Name, Help: argument.Description))
            .Concat(command.Options.Where(option => !option.Hidden && !(context.InShell && option.Name is "--config" or AtOption.Name))
                .Select(option => (Label: Label(option), Help: option.Description)))
            .ToArray();
        var width = entries.Select(entry => entry.Label.Length).DefaultIfEmpty().Max();
        foreach (var (label, help) in entries)
        {
            PrintEntry(context, label, help ?? "", width);
        }

        if (command.Notes.Count > 0)
        {
            context.Out.WriteLine();
            foreach (var note in command.Notes)
            {
                PrintWrapped(context, "", 0, note, 0);
            }
        }

        context.Out.WriteLine();
        context.Out.WriteLine($"Example: {Styled.Text(context, context.NameOf(command.Example["paxi ".Length..]), "green")}");
    }

    /// <summary>Prints one entry in the overview of either program. A long example gets a line of its own.</summary>
    public static void PrintExample(TextWriter output, int width, string label, int labelWidth, string description)
    {
        var blanks = ExampleWidth - labelWidth;
        if (blanks < 2)
        {
            output.WriteLine(label);
            (label, blanks) = ("", ExampleWidth);
        }

        PrintWrapped(output, width, label + new string(' ', blanks), ExampleWidth, description, ExampleWidth);
    }

    /// <summary>The overview shows a working example. The subcommand's own help has the full syntax.</summary>
    private static void PrintExample(CliContext context, Subcommand command)
    {
        var rest = command.Example["paxi ".Length..][command.Name.Length..];
        var label = $"  {(context.InShell ? "" : "paxi ")}{Styled.Text(context, command.Name, "bold aqua")}{rest}";
        var labelWidth = context.NameOf(command.Name + rest).Length + 2;
        PrintExample(context.Out, context.Width, label, labelWidth, command.Description ?? "");
    }

    private static string Usage(CliContext context, Subcommand command)
    {
        var parts = new List<string> { context.NameOf(command.Name) };
        parts.AddRange(command.Options.Where(option => option.Required).Select(Label));
        parts.AddRange(command.Arguments.Where(argument => argument != command.OtherCommand).Select(argument =>
            (argument.Arity.MinimumNumberOfValues == 0 ? $"[{argument.Name}]" : argument.Name) + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "")));
        if (command.Options.Any(option => !option.Required))
        {
            parts.Add("[options]");
        }

        if (command.OtherCommand is { } other)
        {
            parts.Add($"[-- {other.Name}...]");
        }

        return string.Join(' ', parts);
    }

    private static string Label(Option option) => option.HelpName is { } value ? $"{option.Name} {value}" : option.Name;

    private static void PrintEntry(CliContext context, string label, string help, int width) =>
        PrintWrapped(context, $"  {Styled.Text(context, label, "aqua")}{new string(' ', Math.Max(0, width - label.Length))}  ", Math.Max(width, label.Length) + 4, help, width + 4);

    /// <summary>Wraps at the terminal's width, at most 100, with further lines indented.</summary>
    /// <param name="context">Where to print.</param>
    /// <param name="head">Printed in front of the text; may have styles.</param>
    /// <param name="headWidth">Its width in cells, without the styles.</param>
    /// <param name="text">The text to wrap.</param>
    /// <param name="indent">The indentation of the following lines.</param>
    private static void PrintWrapped(CliContext context, string head, int headWidth, string text, int indent) =>
        PrintWrapped(context.Out, context.Width, head, headWidth, text, indent);

    private static void PrintWrapped(TextWriter output, int width, string head, int headWidth, string text, int indent)
    {
        var max = Math.Min(width, 100);
        var line = head;
        var used = headWidth;
        var first = true;
        foreach (var word in text.Split(' '))
        {
            if (!first && used + 1 + word.GetCellWidth() > max)
            {
                output.WriteLine(line);
                (line, used, first) = (new string(' ', indent), indent, true);
            }

            line += first ? word : $" {word}";
            used += word.GetCellWidth() + (first ? 0 : 1);
            first = false;
        }

        output.WriteLine(line);
    }
}
