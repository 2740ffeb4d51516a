using System.Diagnostics;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// The samples and the C# blocks of the manual compile in an assembly that has no access to Paxi's internal types. That
/// holds for the present ones, and for those of the previous release, which are read from the repository's history.
/// </summary>
public sealed class ProgramTests
{
    private const string Present = "the working tree";
    private const string ProtocolSamples = "tests/Paxi.Protocols.Tests/Samples/";

    /// <summary>The implicit usings of the SDK and of its web variant.</summary>
    private const string Usings = """
        global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq;
        global using System.Net.Http; global using System.Threading; global using System.Threading.Tasks;
        global using Microsoft.AspNetCore.Builder; global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;
        """;

    /// <summary>The one block of the manual that is otherwise part of a test with access to internal types.</summary>
    private const string TagQuery = """
        using Akka.Persistence.Query; using Akka.Streams.Dsl; using Paxi.Persistence;
        class ReadModel(Akka.Actor.ActorSystem system, long savedOffset, Func<object, long, Task<bool>> SaveAsync)
        {
            void Start()
            {
                var updates = system.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier)
                    .EventsByTag("cart", Offset.Sequence(savedOffset))
                    .SelectAsync(1, envelope => SaveAsync(envelope.Event, ((Sequence)envelope.Offset).Value));
            }
        }
        """;

    private static readonly MetadataReference[] s_references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(static file => file != typeof(ProgramTests).Assembly.Location)
            .Where(static file => !Path.GetFileName(file).StartsWith("paxi", StringComparison.Ordinal))
            .Select(static file => MetadataReference.CreateFromFile(file)),
    ];

    [Theory]
    [InlineData(Released.Previous)]
    [InlineData(Present)]
    public void The_samples_and_the_manual_need_only_public_types(string revision)
    {
        var files = Git(revision == Present ? "ls-files" : $"ls-tree -r --name-only {revision}").Split('\n');
        var programs = files.Where(static file => file.EndsWith(".cs", StringComparison.Ordinal))
            .GroupBy(ProgramOf)
            .Where(static program => program.Key is not null)
            .Select(program => program.Select(file => Parse(Read(revision, file), file)).ToArray())
            .Append([Parse(TagQuery, nameof(TagQuery))])
            .ToList();
        var errors = programs.SelectMany(Errors).ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));

        var compiled = programs.SelectMany(static trees => trees).Select(static tree => Unindent($"{tree}")).ToList();
        var blocks = files.Where(static file => Regex.IsMatch(file, @"^(README|src/package|docs/.*)\.md$"))
            .SelectMany(page => Regex.Matches(Read(revision, page), "```csharp\n(.*?)```", RegexOptions.Singleline))
            .Select(static block => Unindent(block.Groups[1].Value))
            .ToList();
        Assert.InRange(blocks.Count, 50, int.MaxValue);
        Assert.All(blocks, block => Assert.True(
            compiled.Exists(source => source.Contains(block, StringComparison.Ordinal)), $"Not compiled:\n{block}"));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task The_examples_of_coordination_run_to_their_end(string protocol)
    {
        const string file = "samples/Coordination/Program.cs";
        using var image = new MemoryStream();
        Assert.True(Compile([Parse(Read(Present, file), file)]).Emit(image).Success);
        var main = Assembly.Load(image.ToArray()).EntryPoint!.CreateDelegate<Action<string[]>>();
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));

        await Task.Run(() => main([$"{replica.Address},timeout=60s"])).WaitAsync(TimeSpan.FromMinutes(3));
        Assert.Equal("done", await replica.Client.GetStringAsync("report"));
    }

    [Fact]
    public void A_program_that_uses_an_internal_type_does_not_compile() => Assert.Contains(
        "CS0122", Assert.Single(Errors([Parse("class C { Paxi.Protocols.Abd.AbdProtocol? _abd; }", "C.cs")])));

    /// <summary>A user's wrapper could not forward such a member, and a mock of the interface would not load.</summary>
    [Fact]
    public void No_public_interface_has_an_internal_member() => Assert.Empty(
        from file in Directory.GetFiles(AppContext.BaseDirectory, "Paxi.*.dll")
        from type in Assembly.Load(Path.GetFileNameWithoutExtension(file)).ExportedTypes
        where type.IsInterface
        from method in type.GetMethods(BindingFlags.NonPublic | BindingFlags.Instance)
        where method.IsAssembly && method.IsVirtual
        select $"{type.Name}.{method.Name}");

    /// <summary>Files with the same result are compiled together. It is null for a file that is no sample.</summary>
    private static string? ProgramOf(string file) => file.Split('/') switch
    {
        ["samples", "CasPaxos", _] or [.., "ManualSnippets.cs"] or [.., "RotationTests.cs"] => ProtocolSamples,
        ["samples", var name, _] => name,
        _ when file.EndsWith("Tests.cs", StringComparison.Ordinal) => null,
        _ => file.StartsWith(ProtocolSamples, StringComparison.Ordinal) ? ProtocolSamples : null,
    };

    private static IEnumerable<string> Errors(SyntaxTree[] trees) => Compile(trees).GetDiagnostics()
        .Where(static found => found.Severity == DiagnosticSeverity.Error)
        .Select(static error => $"{error}");

    private static CSharpCompilation Compile(SyntaxTree[] trees)
    {
        var isProgram = trees.Any(static tree => Path.GetFileName(tree.FilePath) == "Program.cs");
        var options = new CSharpCompilationOptions(
            isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary);
        return CSharpCompilation.Create("Application", [Parse(Usings, ""), .. trees], s_references, options);
    }

    private static string Read(string revision, string file) => revision == Present
        ? File.ReadAllText(Path.Combine(Git("rev-parse --show-toplevel"), file))
        : Git($"show {revision}:{file}");

    private static SyntaxTree Parse(string text, string path) =>
        CSharpSyntaxTree.ParseText(text, new CSharpParseOptions(LanguageVersion.Latest), path);

    private static string Unindent(string text) =>
        string.Join('\n', text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));

    private static string Git(string arguments)
    {
        var root = Path.Combine(AppContext.BaseDirectory, "../../../../..");
        var git = Process.RunAndCaptureText("git", ["-C", root, .. arguments.Split(' ')]);
        Assert.True(git.ExitStatus.ExitCode == 0,
            $"git {arguments} failed. This test needs a clone with its full history. {git.StandardError}");
        return git.StandardOutput.TrimEnd();
    }
}
