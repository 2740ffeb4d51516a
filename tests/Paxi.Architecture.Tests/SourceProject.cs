using System.Runtime.CompilerServices;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Paxi.Architecture.Tests;

/// <summary>Loads a project below <c>src</c> into the compiler. The project must have been built.</summary>
internal static class SourceProject
{
    /// <summary>The part of an output path that names the configuration and the framework.</summary>
    private static readonly string Build =
        Path.GetRelativePath(Path.Combine(AppContext.BaseDirectory, "../.."), AppContext.BaseDirectory);

    public static string Folder(string project) => Path.Combine(Sources(), project);

    /// <summary>The names of the projects whose C# files are in more than one folder.</summary>
    public static IEnumerable<string> WithFolders() => Directory.GetDirectories(Sources())
        .Select(static folder => Path.GetFileName(folder))
        .Where(static project => Files(project).DistinctBy(Path.GetDirectoryName).Count() > 1)
        .Order(StringComparer.Ordinal);

    /// <summary>The paths of its syntax trees are relative to the project. Generated files have no path.</summary>
    public static CSharpCompilation Compile(string project)
    {
        var folder = Folder(project);
        var name = XDocument.Load(Path.Combine(folder, $"{project}.csproj")).Descendants("AssemblyName")
            .SingleOrDefault()?.Value ?? project;
        var written = Files(project).Select(file => Parse(File.ReadAllText(Path.Combine(folder, file)), file));
        var generated = Directory.GetFiles(Path.Combine(folder, "obj", Build), "*.cs")
            .Select(static file => Parse(File.ReadAllText(file), ""));
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Concat(Directory.GetFiles(Path.Combine(Folder("Paxi.Bench"), "bin", Build), "*.dll"))
            .Where(file => Path.GetFileNameWithoutExtension(file) != name)
            .DistinctBy(Path.GetFileName)
            .Select(static file => MetadataReference.CreateFromFile(file));
        var options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true);
        return CSharpCompilation.Create(name, written.Concat(generated), references, options);
    }

    public static SyntaxTree Parse(string text, string path) =>
        CSharpSyntaxTree.ParseText(text, new CSharpParseOptions(LanguageVersion.Latest), path);

    /// <summary>The files outside <c>bin</c> and <c>obj</c>, as paths relative to the project.</summary>
    public static IEnumerable<string> Files(string project, string pattern = "*.cs") =>
        Directory.GetFiles(Folder(project), pattern, SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(Folder(project), file).Replace('\\', '/'))
            .Where(static file => file.Split('/')[0] is not ("bin" or "obj"));

    private static string Sources([CallerFilePath] string file = "") =>
        Path.GetFullPath(Path.Combine(file, "../../../src"));
}
