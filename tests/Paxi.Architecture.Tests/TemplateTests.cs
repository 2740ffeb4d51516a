using System.Collections.Immutable;
using System.Reflection;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Text;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>A project made from the protocol template rejects code that the simulator cannot repeat.</summary>
public sealed class TemplateTests
{
    private const string Rule = "RS0030";

    private static readonly string s_folder = SourceProject.Folder("Paxi.Templates");
    private static readonly XDocument s_project = XDocument.Load(Path.Combine(s_folder, "protocol/Rotation.csproj.in"));

    [Fact]
    public void The_template_references_the_determinism_analyzer() => Assert.Contains(
        "Microsoft.CodeAnalysis.BannedApiAnalyzers", Includes(s_project.Descendants("PackageReference")));

    [Theory]
    [InlineData("MyReplica.cs", ReportDiagnostic.Error)]
    [InlineData("MyTests.cs", ReportDiagnostic.Suppress)]
    public void A_finding_is_an_error_except_in_tests(string file, ReportDiagnostic severity)
    {
        var path = Packed(".editorconfig");
        AnalyzerConfig[] configs = [AnalyzerConfig.Parse(File.ReadAllText(path), path)];
        var options = AnalyzerConfigSet.Create(configs)
            .GetOptionsForSourcePath(Path.Combine(Path.GetDirectoryName(path)!, file));
        Assert.Equal(severity, options.TreeOptions[Rule]);
    }

    [Fact]
    public async Task The_analyzer_finds_clocks_unseeded_randomness_and_tasks()
    {
        string[] banned =
        [
            "System.DateTime.UtcNow", "System.DateTime.Today", "System.Random.Shared", "System.Guid.CreateVersion7()",
            "System.Threading.Tasks.Task.Delay(1)", "System.Threading.ThreadPool.QueueUserWorkItem(_ => { })",
            "new System.Threading.PeriodicTimer(default)",
        ];
        string[] allowed = ["System.DateTime.UnixEpoch", "new System.Random(1)"];
        var trees = banned.Concat(allowed).Select(static (expression, index) =>
            SourceProject.Parse($"class C{index} {{ object Value => {expression}; }}", expression));
        var compilation = CSharpCompilation.Create(
            "MyProtocol", trees, [MetadataReference.CreateFromFile(typeof(object).Assembly.Location)],
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));
        var lists = Includes(s_project.Descendants("AdditionalFiles"))
            .Select(static name => new FileText(Packed(name))).ToImmutableArray<AdditionalText>();

        var findings = await compilation.WithAnalyzers([LoadAnalyzer()], new AnalyzerOptions(lists))
            .GetAllDiagnosticsAsync();

        Assert.All(findings, static finding => Assert.Equal(Rule, finding.Id));
        Assert.Equal(banned.ToHashSet(), findings.Select(static one => one.Location.SourceTree!.FilePath).ToHashSet());
    }

    private static DiagnosticAnalyzer LoadAnalyzer()
    {
        var folder = (string)AppContext.GetData("BannedApiAnalyzers")!;
        var type = Assembly.LoadFrom(Path.Combine(folder, "Microsoft.CodeAnalysis.CSharp.BannedApiAnalyzers.dll"))
            .GetExportedTypes().Single(static type => type.Name == "CSharpSymbolIsBannedAnalyzer");
        return (DiagnosticAnalyzer)Activator.CreateInstance(type)!;
    }

    /// <summary>The path of the file that the package puts beside the new project under this name.</summary>
    private static string Packed(string name)
    {
        var items = XDocument.Load(Path.Combine(s_folder, "Paxi.Templates.csproj")).Descendants("None")
            .Where(static item => (string?)item.Attribute("PackagePath") == "content/protocol/");
        return Path.GetFullPath(Assert.Single(Includes(items), file => Path.GetFileName(file) == name), s_folder);
    }

    private static IEnumerable<string> Includes(IEnumerable<XElement> items) =>
        items.SelectMany(static item => item.Attribute("Include")!.Value.Split(';'));

    private sealed class FileText(string path) : AdditionalText
    {
        public override string Path => path;

        public override SourceText GetText(CancellationToken cancellationToken = default) =>
            SourceText.From(File.ReadAllText(path));
    }
}
