using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// Small assemblies that are compiled here, one as released and one as changed: each rule of
/// <see cref="ApiComparison"/> finds its break, and nothing else.
/// </summary>
public sealed class PlantedBreakTests
{
    private static readonly MetadataReference[] References =
        [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(static file => Path.GetFileName(file) is var name
                && (name.StartsWith("System.", StringComparison.Ordinal) || name is "Akka.dll" or "Paxi.Core.dll"))
            .Select(static file => MetadataReference.CreateFromFile(file))];

    [Theory]
    [InlineData("public class C { public void M() { } }", "public class D { }", "class C: is gone")]
    [InlineData("public class C { public void M() { } }", "public class C { }", "C: void M() is gone")]
    [InlineData("public class C { public int M() => 1; }", "public class C { public long M() => 1; }", "C: int M() is now long M()")]
    [InlineData("public class C { public void M(int a) { } }", "public class C { public void M(int b) { } }", "C: void M(int a) is now void M(int b)")]
    [InlineData("public class C { public void M(int a = 1) { } }", "public class C { public void M(int a = 2) { } }", "C: void M(int a = 1) is now void M(int a = 2)")]
    [InlineData("public class C { public void M(int a) { } }", "public class C { public void M(int a, int b) { } }", "C: void M(int a) is now void M(int a, int b)")]
    [InlineData("public class C { public virtual void M(int a) { } }", "public class C { public virtual void M(int a, int b = 0) { } }", "C: virtual void M(int a) is now virtual void M(int a, int b = 0)")]
    [InlineData("public class C { public virtual void M() { } }", "public class C { public void M() { } }", "C: virtual void M() is now void M()")]
    [InlineData("public class C { public void M<T>() { } }", "public class C { public void M<T>() where T : class { } }", "C: void M<T>() is now void M<T>() where T : class")]
    [InlineData("public class C { public int P { get; set; } }", "public class C { public int P { get; } }", "C: int P { get; set; } is now int P { get; }")]
    [InlineData("public class C { }", "public class C { public required int P { get; init; } }", "C: required int P { get; init; } is new, and whoever constructs the type must have it")]
    [InlineData("public class C { public const int N = 1; }", "public class C { public const int N = 2; }", "C: const int N = 1 is now const int N = 2")]
    [InlineData("public enum E { A, B }", "public enum E { B, A }", "E: A = 0 is now A = 1|E: B = 1 is now B = 0")]
    [InlineData("public class C { }", "public sealed class C { }", "class C: is now sealed class C")]
    [InlineData("public class C { }", "public abstract class C { public C() { } }", "class C: is now abstract class C")]
    [InlineData("public class C : System.IDisposable { public void Dispose() { } }", "public class C { public void Dispose() { } }", "class C : IDisposable: is now class C")]
    [InlineData("public interface I { }", "public interface I { void M(); }", "I: abstract void M() is new, and whoever implements the type must have it")]
    [InlineData("public interface I { }", "public interface I : System.IDisposable { }", "I: abstract void Dispose() is new, and whoever implements the type must have it")]
    [InlineData("public interface I { int P { get; } }", "public interface I { int P { get; set; } }", "I: abstract int P { get; } is now abstract int P { get; set; }")]
    [InlineData("public class C : System.IDisposable { public void Dispose() { } }",
        "public class B : System.IDisposable { void System.IDisposable.Dispose() { } } public class C : B { }",
        "C: void Dispose() is gone")]
    [InlineData("public class C { public virtual void M() { } }",
        "public class B { public virtual void M() { } } public class C : B { public new void M() { } }",
        "C: virtual void M() is now void M()")]
    public void A_break_is_told(string released, string present, string problems) =>
        Assert.Equal(problems.Split('|'), Compare(released, present));

    [Theory]
    [InlineData("public class C { public void M(int a) { } }", "public class C { public void M(int a, int b = 0) { } public void N() { } } public class D { }")]
    [InlineData("public class C { public void M(int a) { } }", "public class C { public void M(int a = 3) { } }")]
    [InlineData("public class C { public void M() { } }", "public class B { public void M() { } } public class C : B { }")]
    [InlineData("public class C : System.IDisposable { public void Dispose() { } }",
        "public class B : System.IDisposable { public void Dispose() { } } public class C : B { }")]
    [InlineData("public class C { protected void M() { } }", "public class C { public virtual void M() { } }")]
    [InlineData("public class C { public int P { get; init; } }", "public class C { public int P { get; set; } public int Q { get; set; } }")]
    [InlineData("public class C { public required int P { get; init; } }", "public class C { public int P { get; init; } }")]
    [InlineData("public sealed class C { }", "public class C : System.IDisposable { public void Dispose() { } }")]
    [InlineData("public interface I { }", "public interface I { void M() { } }")]
    [InlineData("public enum E { A }", "public enum E { A, B }")]
    [InlineData("public record R(int A);", "public record R(int A) { public int B { get; init; } }")]
    public void What_is_new_passes(string released, string present) => Assert.Empty(Compare(released, present));

    [Fact]
    public void A_type_may_move_when_it_is_forwarded()
    {
        const string Type = "public class C { public void M() { } }";
        var context = new AssemblyLoadContext(null, isCollectible: true);
        var moved = Compile("moved", Type);
        const string Forward = "[assembly: System.Runtime.CompilerServices.TypeForwardedTo(typeof(C))]";
        var forwards = Compile("planted", Forward, MetadataReference.CreateFromImage(moved));
        context.LoadFromStream(new MemoryStream(moved));
        var present = context.LoadFromStream(new MemoryStream(forwards));
        Assert.Empty(ApiComparison.Compare(ApiSurface.Of(Load("planted", Type)), present));
        Assert.Equal(["class C: is gone"], Compare(Type, ""));
    }

    [Fact]
    public void Messages_and_role_names_of_protocols_are_no_api()
    {
        const string Source = """
            public record struct Part(int Number);
            public record Vote(Part[] Parts) : Paxi.Actors.Wire.IWireMessage;
            public record Tick : Akka.Actor.INoSerializationVerificationNeeded;
            public static class SomeRoles { public const string Leader = "leader"; }
            public class Options { }
            """;
        Assert.Equal(["class Options"], ApiSurface.Of(Load("Paxi.Protocols", Source)).Keys);
        Assert.Equal(5, ApiSurface.Of(Load("planted", Source)).Count);
    }

    private static IEnumerable<string> Compare(string released, string present) =>
        ApiComparison.Compare(ApiSurface.Of(Load("planted", released)), Load("planted", present));

    private static Assembly Load(string name, string source) =>
        new Assemblies().LoadFromStream(new MemoryStream(Compile(name, source)));

    private static byte[] Compile(string name, string source, params MetadataReference[] more)
    {
        var options = new CSharpCompilationOptions(
            OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable);
        var compilation =
            CSharpCompilation.Create(name, [CSharpSyntaxTree.ParseText(source)], [.. References, .. more], options);
        using var image = new MemoryStream();
        var result = compilation.Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return image.ToArray();
    }

    /// <summary>Each planted assembly has a world of its own; what it refers to is that of this test.</summary>
    private sealed class Assemblies() : AssemblyLoadContext(null, isCollectible: true);
}
