using System.Diagnostics;
using System.Text;
using CsCheck;
using Paxi.Node.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>How the shell splits a script into commands and words.</summary>
public sealed class ShellWordsTests
{
    private static readonly string[] Plain = ["a", "é", "-", "=", "*", "[", "!", "\u00a0", "\v", "\ra"];

    private static readonly string[] Special =
        [" ", "\t", "\n", "'", "\"", "\\", "#", "~", "$", "`", ";", "&", "|", "<", ">", "(", ")"];

    /// <summary>Includes the backslashes that escape nothing.</summary>
    private static readonly string[] InDoubleQuotes =
        [.. Plain, .. Special.Except(["\"", "\\", "$", "`"]), .. Plain.Concat(Special).Select(Escaped)];

    private static readonly Gen<string> Piece = Gen.Select(
        Gen.Int[0, 3],
        Property.Text(Plain, 1, 2),
        Property.Text([.. Plain.Concat(Special.Except(["\n"])).Select(Escaped)], 1, 2),
        Property.Text([.. Plain, .. Special.Except(["'"])], 0, 5),
        Property.Text(InDoubleQuotes, 0, 5),
        static (kind, plain, escaped, single, quoted) =>
            new[] { plain, escaped, $"'{single}'", $"\"{quoted}\"" }[kind]);

    /// <summary>After the first piece of a word, <c>#</c> and <c>~</c> are ordinary characters.</summary>
    private static readonly Gen<string> Word = Joined(
        Gen.Select(Piece, Property.Text(["#", "~", "\\\n"], 0, 1), static (piece, after) => piece + after), 1, 3);

    private static readonly Gen<string> Blanks = Property.Text([" ", "\t", "\\\n ", " \\\n"], 1, 2);

    private static readonly Gen<string> Comment =
        Property.Text([.. Plain, .. Special.Except(["\n"])], 0, 5).Select(static text => $"#{text}\n");

    /// <summary>Every operator and expansion is quoted or in a comment, so <c>sh</c> only calls <c>show</c>.</summary>
    private static readonly Gen<string> Command = Gen.Select(
        Joined(Gen.Select(Blanks, Word, static (blanks, word) => blanks + word), 0, 4),
        Gen.Int[0, 2],
        Comment,
        static (words, end, comment) => $"show{words}{new[] { "\n", $" {comment}", $"\n\n{comment}" }[end]}");

    [ProgramFact("sh")]
    public void A_script_has_the_same_words_as_in_sh() => Command.Array[1000].ForAll(1, static commands =>
    {
        var script = string.Concat(commands);
        var expected = WordsInSh(script);
        Assert.Equal(commands.Length, expected.Length);
        Assert.Equal(expected, Read(script).Select(static words => string.Join('\0', words) + '\0').ToArray());
    });

    [Fact]
    public void A_quoted_word_reads_back() => Property.Text([.. Plain, .. Special, "\r"], 0, 4).ForAll(
        1000, static word => Assert.Equal([word], Assert.Single(Read($"{ShellWords.Quote(word)}\n"))));

    private static string Escaped(string text) => $"\\{text}";

    private static Gen<string> Joined(Gen<string> part, int min, int max) =>
        part.Array[min, max].Select(static parts => string.Concat(parts));

    private static List<IReadOnlyList<string>> Read(string script)
    {
        using var text = new StringReader(script);
        var reader = new ShellWords(text.Read);
        var commands = new List<IReadOnlyList<string>>();
        while (reader.Read() is { } words)
        {
            commands.Add(words);
        }

        return commands.FindAll(static words => words.Count > 0);
    }

    /// <returns>For each command, its words with a NUL character after each.</returns>
    private static string[] WordsInSh(string script)
    {
        var directory = Directory.CreateTempSubdirectory("paxi-words-");
        try
        {
            const string show = """show() { printf '%s\0' show "$@"; printf '\1'; }""";
            File.WriteAllText(Path.Combine(directory.FullName, "script"), $"{show}\n{script}");
            var sh = Process.RunAndCaptureText(new ProcessStartInfo("sh", ["-ef", "script"])
            {
                WorkingDirectory = directory.FullName,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                StandardOutputEncoding = Encoding.UTF8,
            });
            Assert.True(sh.ExitStatus.ExitCode == 0, sh.StandardError);
            return sh.StandardOutput.Split('\u0001')[..^1];
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
