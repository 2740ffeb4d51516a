using System.Reflection;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>Whatever a program could use of a released assembly is there, and asks no more of it.</summary>
[Trait("Category", "quick")]
public sealed class ApiTests
{
    private const string Suffix = ".api.txt";

    /// <summary>Those that any release had, and all present ones while a release is recorded.</summary>
    public static TheoryData<string> Assemblies => new(Released.Numbers
        .SelectMany(static number => Directory.GetFiles(Released.PathOf(number, ""), $"*{Suffix}"))
        .Select(static file => Path.GetFileName(file)[..^Suffix.Length])
        .Union(Released.Recording is null ? [] : Package.All().Select(static one => one.Assembly).OfType<string>()));

    [Theory]
    [MemberData(nameof(Assemblies))]
    public void Public_types_and_members_remain(string name)
    {
        var assembly = Assembly.Load(name);
        Assert.Equal(new Version(0, 1, 0, 0), assembly.GetName().Version);
        Released.AssertKept(
            name + Suffix, () => Released.Write(ApiSurface.Of(assembly)),
            released => ApiComparison.Compare(Released.Group(released), assembly));
    }
}
